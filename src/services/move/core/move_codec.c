// SPDX-License-Identifier: ISC
#include "services/move/core/move_codec.h"

#include <string.h>

#include "pool/wire/codec.h"
#include "pool/wire/ownership.h"

enum { MOVE_MAJOR = 1, SMALL_FIELDS_MAX = 1024 };

_Static_assert(WIRE_MOVE_RECORD_MAX + WIRE_MOVE_MACHINE_MAX + WIRE_VM_GRANT_MAX +
                       SMALL_FIELDS_MAX <=
                   WIRE_MOVE_MAX,
               "a question, an order and a row always fit");
_Static_assert(WIRE_MOVE_TASK_MAX + (MOVE_NOTES_MAX + 2) * (MOVE_NOTE_MAX + 3 + WIRE_SIZE_ADVICE) +
                       SMALL_FIELDS_MAX <=
                   WIRE_MOVE_MAX,
               "an answer always fits");

static const struct wire_scan_limits limits = {
    .bytes_max = WIRE_MOVE_MAX, .items_max = 256, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

static void failure_fields(struct wire_codec *c, struct ppn_failure *failure)
{
    wire_array(c, 3);
    wire_enum(c, &failure->code, PPN_ERROR_COUNT - 1, PPN_ERROR_REFUSED);
    wire_text(c, failure->text, PPN_FAILURE_TEXT_MAX - 1);
    if (wire_more(c))
        wire_advice(c, &failure->advice);
    wire_end(c);
}

static void params_fields(struct wire_codec *c, struct move_params *params)
{
    uint32_t optional = params->accept_damage ? 2 : params->may_lose_usb;
    wire_array(c, 4 + optional);
    wire_bytes(c, params->vm.bytes, PPN_REQUEST_ID_SIZE);
    wire_bytes(c, params->target.bytes, PPN_ID_SIZE);
    wire_bool(c, &params->restart);
    wire_bool(c, &params->may_restart);
    if (wire_reads(c) ? wire_more(c) : optional >= 1)
        wire_bool(c, &params->may_lose_usb);
    if (wire_reads(c) ? wire_more(c) : optional >= 2)
        wire_bool(c, &params->accept_damage);
    wire_end(c);
}

static void vm_fields(struct wire_codec *c, struct wire_move_vm *vm)
{
    wire_array(c, vm->on_replica ? 5 : 4);
    wire_bin(c, &vm->record, 1, WIRE_MOVE_RECORD_MAX);
    wire_u64(c, &vm->disk_bytes);
    wire_u64(c, &vm->image_bytes);
    wire_bool(c, &vm->named);
    if (wire_reads(c) ? wire_more(c) : vm->on_replica)
        wire_bool(c, &vm->on_replica);
    wire_end(c);
}

static void plan_fields(struct wire_codec *c, struct move_plan *plan)
{
    wire_array(c, 8);
    wire_bytes(c, plan->target.bytes, PPN_ID_SIZE);
    wire_known(c, &plan->way, MOVE_WAY_STOPPED);
    wire_text(c, plan->why, MOVE_TEXT_MAX);
    wire_u64(c, &plan->disk_bytes);
    wire_u64(c, &plan->image_bytes);
    wire_u64(c, &plan->memory_bytes);
    wire_list(c, &plan->note_count, MOVE_NOTES_MAX);
    for (uint32_t i = 0; i < plan->note_count; i++)
        wire_text(c, plan->notes[i], MOVE_NOTE_MAX);
    wire_end(c);
    if (wire_more(c)) {
        wire_tuple(c, plan->note_count);
        for (uint32_t i = 0; i < plan->note_count; i++)
            wire_text(c, plan->note_advice[i].text, PPN_PACKED_ADVICE_MAX);
        wire_end(c);
    }
    wire_end(c);
}

/* Only an encrypted VM has this field. */
static void proof_field(struct wire_codec *c, struct ppn_slice *proof)
{
    if (wire_reads(c) ? wire_more(c) : proof->size > 0)
        wire_bin(c, proof, 0, WIRE_MOVE_PROOF_MAX);
}

static void order_fields(struct wire_codec *c, struct wire_move *message)
{
    struct move_order *order = &message->order;
    static const uint32_t fields[] = {5, 3, 4, 4, 3};
    bool proves = order->kind == MOVE_ORDER_LISTEN && message->proof.size > 0;
    bool has_point =
        order->kind == MOVE_ORDER_PULL && !ppn_all_zero(message->point.bytes, PPN_REQUEST_ID_SIZE);
    wire_array(c, fields[order->kind] + proves + has_point);
    wire_known(c, &order->kind, MOVE_ORDER_ABORT);
    wire_range(c, &order->layer, 0, MOVE_OVERLAYS_MAX);
    wire_bool(c, &order->last);
    if (order->kind == MOVE_ORDER_OFFER) {
        wire_vm_grant(c, &message->grant);
        vm_fields(c, &message->vm);
    } else if (order->kind == MOVE_ORDER_PULL && (wire_reads(c) ? wire_more(c) : has_point)) {
        wire_bytes(c, message->point.bytes, PPN_REQUEST_ID_SIZE);
    } else if (order->kind == MOVE_ORDER_LISTEN) {
        wire_bin(c, &message->machine, 1, WIRE_MOVE_MACHINE_MAX);
        proof_field(c, &message->proof);
    } else if (order->kind == MOVE_ORDER_RELEASE) {
        wire_ownership_record(c, &message->grant.record);
    }
    wire_end(c);
}

static void status_fields(struct wire_codec *c, struct move_status *status, struct ppn_slice *proof)
{
    wire_array(c, proof->size > 0 ? 8 : 7);
    wire_known(c, &status->state, MOVE_STATE_LOST);
    wire_u32(c, &status->layers);
    wire_bool(c, &status->promised);
    wire_u64(c, &status->done_bytes);
    wire_u64(c, &status->total_bytes);
    wire_enum(c, &status->arrival, MOVE_ARRIVAL_FROM_DISK, MOVE_ARRIVAL_UNKNOWN);
    failure_fields(c, &status->failure);
    proof_field(c, proof);
    wire_end(c);
}

static void body_fields(struct wire_codec *c, struct wire_move *message)
{
    switch (message->kind) {
    case WIRE_MOVE_PLAN:
        params_fields(c, &message->params);
        return;
    case WIRE_MOVE_START:
        wire_array(c, 2);
        params_fields(c, &message->params);
        wire_vm_grant(c, &message->grant);
        break;
    case WIRE_MOVE_FIND:
        wire_array(c, 0);
        break;
    case WIRE_MOVE_PROBE:
        wire_array(c, 2);
        vm_fields(c, &message->vm);
        wire_bin(c, &message->machine, 0, WIRE_MOVE_MACHINE_MAX);
        break;
    case WIRE_MOVE_ANSWER:
        wire_array(c, 3);
        failure_fields(c, &message->failure);
        plan_fields(c, &message->plan);
        wire_bin(c, &message->task, 0, WIRE_MOVE_TASK_MAX);
        break;
    case WIRE_MOVE_ORDER:
        order_fields(c, message);
        return;
    case WIRE_MOVE_STATUS:
        status_fields(c, &message->status, &message->proof);
        return;
    }
    wire_end(c);
}

static enum ppn_error message_fields(struct wire_codec *c, struct wire_move *message)
{
    wire_message(c, MOVE_MAJOR, 4);
    wire_known(c, &message->kind, WIRE_MOVE_STATUS);
    wire_bytes(c, message->id.bytes, PPN_REQUEST_ID_SIZE);
    body_fields(c, message);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_move_encode(const struct wire_move *message, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return message_fields(&c, (struct wire_move *)message);
}

enum ppn_error wire_move_decode(struct ppn_slice bytes, struct wire_move *message)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(message, 0, sizeof(*message));
    return message_fields(&c, message);
}

static enum ppn_error row_fields(struct wire_codec *c, struct wire_move_row *row)
{
    wire_message(c, MOVE_MAJOR, 6);
    wire_vm_grant(c, &row->grant);
    vm_fields(c, &row->vm);
    wire_range(c, &row->record.layers, 0, MOVE_OVERLAYS_MAX + 1);
    wire_bool(c, &row->record.promised);
    wire_bool(c, &row->record.dropping);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_move_row_encode(const struct wire_move_row *row, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return row_fields(&c, (struct wire_move_row *)row);
}

enum ppn_error wire_move_row_decode(struct ppn_slice bytes, struct wire_move_row *row)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(row, 0, sizeof(*row));
    return row_fields(&c, row);
}
