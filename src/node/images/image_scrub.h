// SPDX-License-Identifier: ISC
#pragma once

/* Verifies this machine's images (lib/image/image_scan.h), and repairs them from other members.
 *
 *   idle --due, or requested--> scan a slice --intact--> idle
 *                                ^   |   \--bad file--> download it again ---stored--> idle
 *                        genuine |   | bad block                 | no member has one
 *                                |   v                           v
 *                            ask each member --none has it--> damaged, and retried later
 *
 * Invariants:
 * - Only bytes that match the image's SHA-256 are written, so any member may supply them.
 * - An image counts as damaged from a failed repair until it is verified or stored again, even
 *   across restarts.
 * - One slice is read at a time, and an image that waits for a member delays no other.
 *
 * Requests are polled, and expire when the polling stops, so there is nothing to cancel. */

#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "node/images/fetch.h"

struct image_scrub;
struct vm_host;

enum {
    IMAGE_SCRUB_PERIOD_DAYS = 28,
    /* When an image's data is about to be copied, an earlier pass stays valid for this long per GiB
     * of the image. Otherwise every slice and retry of a first backup would read a large image
     * again. */
    IMAGE_SCRUB_VALID_S_PER_GIB = 300
};

/* Reports a repair, or the first failed repair, for the history. */
typedef void image_scrub_event_fn(void *context, const char *image, bool repaired,
                                  const char *note);

/* Returns NULL if memory runs out. Close the scrub before the fetches; the close function accepts
 * NULL. */
struct image_scrub *image_scrub_open(struct node_fetches *fetches, image_scrub_event_fn *on_event,
                                     void *context);
void image_scrub_close(struct image_scrub *scrub);
/* Makes the scrubs follow this host's pacing (vm/scrub/vm_scrub_pace.h). Pass NULL before the host
 * closes. */
void image_scrub_pace(struct image_scrub *scrub, struct vm_host *host);

/* Checks whether the image's data may be copied. Returns BUSY until the image has been verified
 * after `since`; this verification runs even on battery. With a zero `since`, it checks only for
 * known damage. Returns CORRUPT if the image is damaged, and the owner has not accepted the damage.
 * The caller must handle an image that is not on this machine. */
enum ppn_error image_scrub_require(struct image_scrub *scrub, const struct ppn_hash *hash,
                                   struct ppn_instant since, struct ppn_failure *failure) PPN_CHECK;

struct image_scrub_report {
    uint32_t pending, repaired;
    uint32_t damaged; /* includes images that could not be opened */
};

/* Verifies a VM's images, or all with a NULL `demand`. Poll it with the same `since` until nothing
 * is pending. */
struct image_scrub_report image_scrub_request(struct image_scrub *scrub,
                                              const struct ppn_demand *demand,
                                              struct ppn_instant since);
/* Accepts the known damage of a VM's images. Repairs are still attempted. */
void image_scrub_accept(struct image_scrub *scrub, const struct ppn_demand *demand);

/* The value of `damaged_image` in the node's load. Accepted damage does not count. NULL is allowed. */
uint32_t image_scrub_damaged(const struct image_scrub *scrub);
