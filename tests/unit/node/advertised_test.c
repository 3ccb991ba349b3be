// SPDX-License-Identifier: ISC
#include "daemon/advertised.h"

#include <criterion/criterion.h>

#include "node/pool/pool.h"
#include "lib/os/os_address.h"

/* The lookup that is under way; the test answers it. */
static struct {
    os_resolve_fn *done;
    void *context;
    char host[OS_HOST_MAX + 1];
    uint16_t port;
} asked;

enum ppn_error __wrap_os_resolve(struct os_worker *worker, const char *host, uint16_t port,
                                 os_resolve_fn *done, void *context);

enum ppn_error __wrap_os_resolve(struct os_worker *worker, const char *host, uint16_t port,
                                 os_resolve_fn *done, void *context)
{
    (void)worker;
    asked.done = done;
    asked.context = context;
    asked.port = port;
    (void)ppn_text_copy(asked.host, sizeof(asked.host), host);
    return PPN_OK;
}

void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay);
static struct os_timer *armed;

void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay)
{
    (void)delay;
    armed = timer;
}

static void pass_a_minute(void)
{
    struct os_timer *timer = armed;
    cr_assert_not_null(timer);
    armed = NULL;
    timer->fn(timer->context);
}

static void answer(const char *const *addresses)
{
    struct ppn_endpoint endpoints[OS_RESOLVED_MAX];
    uint32_t count = 0;
    os_resolve_fn *done = asked.done;
    asked.done = NULL;
    for (; addresses[count] != NULL; count++)
        cr_assert_eq(os_endpoint_parse(addresses[count], asked.port, &endpoints[count]), PPN_OK);
    done(asked.context, count > 0 ? PPN_OK : PPN_ERROR_TIMEOUT, endpoints, count);
}

static void expect(const struct node_advertised *advertised, const char *const *texts)
{
    struct ppn_endpoint endpoints[PPN_ENDPOINTS_MAX];
    uint32_t count = node_advertised_list(advertised, endpoints), i = 0;
    for (; texts[i] != NULL; i++) {
        char text[OS_ENDPOINT_TEXT] = "";
        if (i < count)
            os_endpoint_text(&endpoints[i], text);
        cr_expect_str_eq(text, texts[i]);
    }
    cr_expect_eq(count, i);
}

static void count_news(void *context)
{
    ++*(uint32_t *)context;
}

/* advertise = 192.0.2.9 and office.example.org:7 */
Test(advertised, a_name_is_looked_up_again_and_keeps_its_last_addresses)
{
    static struct node_pool node;
    struct ppn_failure failure;
    uint32_t news = 0;
    cr_assert_eq(os_loop_open(&node.loop, &failure), PPN_OK);
    node.news = (struct node_news){&news, count_news, count_news};
    node.options.listen.port = 51820;
    cr_assert_eq(node_options_set(&node.options, "advertise", "192.0.2.9", &failure), PPN_OK);
    cr_assert_eq(node_options_set(&node.options, "advertise", "office.example.org:7", &failure),
                 PPN_OK);
    struct node_advertised *advertised = node_advertised_open(&node);
    expect(advertised, (const char *const[]){"192.0.2.9:51820", NULL});
    cr_expect_str_eq(asked.host, "office.example.org");
    answer((const char *const[]){NULL});
    expect(advertised, (const char *const[]){"192.0.2.9:51820", NULL});

    const char *const first[] = {"127.0.1.1", "203.0.113.7", "2001:db8::7", "203.0.113.8", NULL};
    const char *const both[] = {"192.0.2.9:51820", "203.0.113.7:7", "[2001:db8::7]:7", NULL};
    pass_a_minute();
    answer(first);
    expect(advertised, both);
    cr_expect_eq(news, 1);

    pass_a_minute();
    answer(first);
    pass_a_minute();
    answer((const char *const[]){NULL});
    expect(advertised, both);
    cr_expect_eq(news, 1);

    pass_a_minute();
    answer((const char *const[]){"203.0.113.99", NULL});
    expect(advertised, (const char *const[]){"192.0.2.9:51820", "203.0.113.99:7", NULL});
    cr_expect_eq(news, 2);

    pass_a_minute();
    node_advertised_close(advertised); /* while the name is looked up */
    answer(first);
    os_loop_close(node.loop);
}
