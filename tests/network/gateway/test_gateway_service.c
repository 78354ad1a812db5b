/* link: --wrap=host_run --wrap=clock_ticks --wrap=host_find_network --wrap=host_join --wrap=host_open_log
   --wrap=dsdn_server_explain_errors
   --wrap=host_open_jobs --wrap=host_listen --wrap=host_announce_url --wrap=follower_state
   --wrap=loop_watch --wrap=loop_watch_end --wrap=dsdn_gateway_new --wrap=remote_open --wrap=sites_open
   --wrap=handlers_open --wrap=dsdn_gateway_step --wrap=sites_step --wrap=handlers_step
   --wrap=dsdn_gateway_counts --wrap=sites_counts --wrap=handlers_counts --wrap=dsdn_server_stats
   --wrap=dsdn_find_site --wrap=dsdn_hash_blocked --wrap=dsdn_host_blocked --wrap=dsdn_request_header
   --wrap=dsdn_request_query --wrap=dsdn_request_address --wrap=dsdn_answer_header
   --wrap=dsdn_answer_error --wrap=serve_file --wrap=serve_site --wrap=handlers_applies
   --wrap=handlers_serve --wrap=handlers_serve_logbook --wrap=host_offer --wrap=handlers_cancel */
/* How the gateway service connects its options, lists and routes to the parts that serve files, sites and
 * handlers. */
#include "tests/support/chain_util.h"

#include "roles/blocklist/queries.h"
#include "products/network/gateway/meanings.h"
#include "products/network/gateway/private.h"
#include "sinks/transfer/find.h"
#include "tests/support/host_fake.h"

#define LABEL "aeaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" /* of the key {1} */

static const uint8_t site_key[32] = {1};
static struct chain chain;
static struct gateway_options options;
static struct path dir, denied, hosts;
static const void *offered, *cancelled;

static struct {
    const char *host, *path, *download;
    bool is_site, hash_blocked, host_blocked, owner;
    uint64_t open_sites;
} given;

static struct {
    struct dsdn_gateway_options files;
    struct sites_options sites;
    struct handlers_options handlers;
    struct remote_options remote;
    unsigned file_steps, site_steps, handler_steps;
    char answer[64];
} seen;

#define ANSWER(...) (void)snprintf(seen.answer, sizeof seen.answer, __VA_ARGS__)

static dsdn_error_meaning_fn *explains;
INSTEAD(void, dsdn_server_explain_errors, (struct dsdn_server * s, dsdn_error_meaning_fn *meaning))
{
    (void)s;
    explains = meaning;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(int, loop_watch, (struct loop * l, int fd, ERROR))
{
    return (void)l, (void)fd, call_fails("loop_watch", why);
}

INSTEAD(void, loop_watch_end, (struct loop * l))
{
    (void)l;
}

INSTEAD(struct dsdn_gateway *, dsdn_gateway_new, (const struct dsdn_gateway_options *o))
{
    seen.files = *o;
    return __real_dsdn_gateway_new(o);
}

INSTEAD(int, remote_open, (const struct remote_options *o, struct remote **out, ERROR))
{
    seen.remote = *o;
    return __real_remote_open(o, out, why);
}

INSTEAD(int, sites_open, (const struct sites_options *o, struct sites **out, ERROR))
{
    seen.sites = *o;
    *out = NULL;
    return call_fails("sites_open", why);
}

INSTEAD(int, handlers_open, (const struct handlers_options *o, struct handlers **out, ERROR))
{
    seen.handlers = *o;
    return __real_handlers_open(o, out, why);
}

INSTEAD(void, dsdn_gateway_step, (struct dsdn_gateway * g, uint64_t now_ms))
{
    (void)g;
    seen.file_steps += now_ms == fake.now_ms;
}

INSTEAD(void, sites_step, (struct sites * s, uint64_t now_ms))
{
    (void)s;
    seen.site_steps += now_ms == fake.now_ms;
}

INSTEAD(void, handlers_step, (struct handlers * h))
{
    (void)h;
    seen.handler_steps++;
}

INSTEAD(void, dsdn_gateway_counts, (const struct dsdn_gateway *g, struct dsdn_gateway_counts *out))
{
    (void)g;
    *out = (struct dsdn_gateway_counts){
        .requests = 1, .refused = 2, .broken = 3, .bytes = 4, .open = 5, .memory = 6};
}

INSTEAD(void, sites_counts, (const struct sites *s, struct dsdn_gateway_counts *out))
{
    (void)s;
    *out = (struct dsdn_gateway_counts){
        .requests = 7, .refused = 8, .broken = 9, .bytes = 10, .open = given.open_sites, .memory = 12};
}

INSTEAD(struct handlers_counts, handlers_counts, (const struct handlers *h))
{
    return (void)h, (struct handlers_counts){.runs = 13, .failed = 14, .refused = 15};
}

INSTEAD(struct dsdn_server_stats, dsdn_server_stats, (const struct dsdn_server *s))
{
    return (void)s, (struct dsdn_server_stats){.connections = 16, .requests = 17};
}

INSTEAD(bool, dsdn_find_site, (const struct dsdn_state *s, const uint8_t key[32], struct bucket_id *bucket))
{
    (void)s;
    *bucket = (struct bucket_id){.owner = {7}};
    return given.is_site && dsdn_equal32(key, site_key);
}

INSTEAD(bool, dsdn_hash_blocked, (const struct dsdn_state *s, const uint8_t hash[32]))
{
    return (void)s, given.hash_blocked && dsdn_equal32(hash, site_key);
}

INSTEAD(bool, dsdn_host_blocked, (const struct dsdn_state *s, struct dsdn_view host))
{
    return (void)s, given.host_blocked && host.len == 6 && !memcmp(host.bytes, "a.test", 6);
}

INSTEAD(const char *, dsdn_request_header, (const struct dsdn_request *r, const char *name))
{
    return (void)r, strcmp(name, "Host") == 0 ? given.host : name;
}

INSTEAD(const char *, dsdn_request_query, (const struct dsdn_request *r, const char *name))
{
    return (void)r, strcmp(name, "download") == 0 ? given.download : NULL;
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t out[16]))
{
    (void)r;
    memset(out, 9, 16);
}

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    (void)r, (void)name, (void)value;
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)r, (void)message;
    ANSWER("%u %s", status, code);
}

INSTEAD(void, serve_file,
        (struct dsdn_gateway * g, struct dsdn_request *r, const struct dsdn_gateway_ask *ask))
{
    (void)g;
    assert_true(ask->user == r && ask->address[15] == 9);
    ANSWER("%s %s %s %s", ask->if_match, ask->if_none_match, ask->if_range, ask->range);
    assert_string_equal(seen.answer, "If-Match If-None-Match If-Range Range");
    ANSWER("file %d of %d%s", *ask->name, ask->owner ? *ask->owner : 0, ask->save ? " saved" : "");
}

INSTEAD(void, serve_site,
        (struct sites * s, struct dsdn_request *r, const uint8_t key[32], const struct site_ask *ask))
{
    (void)s, (void)r;
    assert_false(ask->exact);
    ANSWER("site %d %s%s", *key, ask->path ? ask->path : "redirect", ask->shared_origin ? " sandboxed" : "");
}

INSTEAD(bool, handlers_applies, (void *self, const struct dsdn_request *r))
{
    return (void)self, (void)r, !strncmp(given.path, "api/", 4);
}

INSTEAD(void, handlers_serve,
        (struct handlers * h, struct dsdn_request *r, const uint8_t site[32], const char *path))
{
    (void)h, (void)r;
    ANSWER("handler %d %s", *site, path);
}

INSTEAD(void, handlers_serve_logbook,
        (struct handlers * h, struct dsdn_request *r, const uint8_t site[32], const uint8_t owner[32]))
{
    (void)h, (void)r;
    ANSWER("log %d of %d", *site, *owner);
}

static void run_service(void)
{
    memset(&given, 0, sizeof given);
    memset(&seen, 0, sizeof seen);
    chain_open(&chain, NULL);
    dir = scratch_make();
    denied = sub(&dir, "denied");
    hosts = sub(&dir, "hosts");
    spew_private(denied.text, "#\n");
    spew_private(hosts.text, "a.test " LABEL "\n");
    options = (struct gateway_options){.listen = "127.0.0.1:0", .denied = denied.text, .sites = hosts.text};
    assert_int_equal(gateway_run(&options, NULL), DSDN_OK);
    scratch_remove(&dir);
    chain_close(&chain);
}

static void start(void)
{
    assert_int_equal(fake.service->open(fake.host, NULL), DSDN_OK);
}

static void tick_after(uint64_t ms)
{
    fake.now_ms += ms;
    assert_int_equal(fake.service->tick(fake.host, NULL), DSDN_OK);
}

/* Calls the first route that has this pattern or takes any path.  `path` is the value of its text parameter.
 */
static const char *ask(const char *method, const char *pattern, const char *path)
{
    struct dsdn_request r = {
        .values = {{.text = path, .id = {1}}, {.given = given.owner, .text = path, .id = {2}}}};
    given.path = path;
    fake.host->has_state = true;
    ANSWER("no route");
    for (r.route = fake.routes; r.route->method; r.route++) {
        const struct dsdn_route *route = r.route;
        bool fits = !strcmp(route->path, pattern) || !strcmp(route->path, "/{path}") || *route->path == '*';
        if (!fits || (*route->method != '*' && strcmp(route->method, method) != 0)) continue;
        if (route->applies && !route->applies(fake.host, &r)) continue;
        if (route->begin) { /* the proxy for services, which passes other sites on to the later routes */
            assert_false(given.hash_blocked || (given.host_blocked && strstr(given.host, "a.test")));
            continue;
        }
        route->answer(fake.host, &r);
        break;
    }
    return seen.answer;
}

static enum site_standing standing(void)
{
    struct bucket_id bucket;
    return seen.sites.find(seen.sites.self, site_key, &bucket);
}

SCENARIO(each_part_gets_its_options_and_its_steps)
{
    options.zone = "eu";
    options.rate = 30;
    options.memory_mib = 64;
    options.proxy = options.apps = true;
    start();
    assert_true(fake.proxy && fake.announced && fake.service->prunes);
    assert_true(seen.sites.seed && seen.handlers.seed && seen.sites.more == serve_more &&
                offered == options.listen && explains == gateway_error_meaning);
    fake.service->cancel(fake.host);
    assert_non_null(cancelled);
    assert_true(seen.files.zone == options.zone && seen.remote.zone == options.zone);
    assert_true(seen.files.rate == 30 && seen.sites.rate == 30 && seen.handlers.rate == 30);
    assert_true(seen.files.memory_max == 64 << 20 && seen.sites.memory_max == 32 << 20);
    for (enum host_phase phase = HOST_CATCHING_UP; phase <= HOST_STALLED; phase++) {
        fake.host->phase = phase;
        assert_int_equal(seen.remote.live(seen.remote.self), phase == HOST_LIVE);
    }
    tick_after(0);
    tick_after(1);
    for (given.open_sites = 0; given.open_sites < 2; given.open_sites++) {
        assert_int_equal(fake.service->io(fake.host, NULL), DSDN_OK);
        assert_true(seen.file_steps == 2 && seen.site_steps == 2 + given.open_sites &&
                    seen.handler_steps == seen.site_steps);
    }
}

SCENARIO(the_lists_are_read_every_second_and_outlast_a_bad_edit)
{
    const struct gateway *g = (struct gateway *)fake.host;
    spew_private(denied.text, LABEL "\n");
    start();
    assert_int_equal(standing(), SITE_DENIED);
    tick_after(0);
    spew_private(denied.text, LABEL " law\n");
    tick_after(999);
    assert_int_equal(standing(), SITE_DENIED);
    tick_after(1);
    spew_private(denied.text, "wrong\n");
    tick_after(1000);
    assert_true(standing() == SITE_UNLAWFUL && logged("denied, line 1") && g->denying.on && !g->naming.on);
    spew_private(denied.text, "#\n");
    spew_private(hosts.text, "\nwrong\n");
    tick_after(1000);
    assert_true(standing() == SITE_UNKNOWN && logged("hosts, line 2") && !g->denying.on && g->naming.on);
    assert_non_null(site_hosts_find(&g->hosts, "a.test"));
    spew_private(hosts.text, "#\n");
    tick_after(1000);
    assert_false(g->naming.on || site_hosts_find(&g->hosts, "a.test"));
    given.is_site = true;
    assert_int_equal(standing(), SITE_PUBLIC);
    given.hash_blocked = true;
    assert_int_equal(standing(), SITE_UNLAWFUL);
}

SCENARIO(it_does_not_start_without_its_deny_list)
{
    assert_int_equal(unlink(denied.text), 0);
    assert_int_equal(fake.service->open(fake.host, NULL), DSDN_E_NOT_FOUND);
    assert_null(fake.routes);
}

SCENARIO(an_object_is_a_file_or_a_sandboxed_site)
{
    start();
    assert_true(!fake.proxy && seen.sites.memory_max == 256 << 20);
    assert_string_equal(ask("GET", "/object/{hash}", ""), "file 1 of 0");
    given.download = "";
    assert_string_equal(ask("GET", "/object/{hash}", ""), "file 1 of 0 saved");
    given.is_site = true;
    assert_string_equal(ask("GET", "/object/{hash}", ""), "site 1 redirect sandboxed");
    assert_string_equal(ask("GET", "/object/{hash}/{path}", "x"), "site 1 x sandboxed");
    given.owner = true;
    given.download = "false";
    assert_string_equal(ask("GET", "/object/{hash}", ""), "file 1 of 2");
}

SCENARIO(the_host_of_a_site_has_no_other_routes)
{
    start();
    given.host = "A.test:80";
    assert_string_equal(ask("GET", "/status", "status"), "site 1 status");
    assert_string_equal(ask("GET", "/.dsdn/log", ".dsdn/log"), "site 1 .dsdn/log");
    assert_string_equal(ask("GET", "", "api/x"), "site 1 api/x");
    assert_string_equal(ask("POST", "/claims", "claims"), "405 METHOD");
}

SCENARIO(handlers_run_only_for_sites_that_are_not_blocked)
{
    options.apps = true;
    start();
    assert_string_equal(ask("POST", "", "api/x"), "no route");
    assert_string_equal(ask("GET", "/.dsdn/log", ""), "no route");
    given.host = "A.test:80";
    assert_string_equal(ask("POST", "", "api/x"), "handler 1 api/x");
    assert_string_equal(ask("GET", "", "x"), "site 1 x");
    assert_string_equal(ask("GET", "/.dsdn/log", ""), "404 NOT_FOUND");
    given.is_site = true;
    assert_string_equal(ask("GET", "/.dsdn/log", ""), "log 1 of 7");
    for (int by_host = 0; by_host < 2; by_host++) {
        given.host_blocked = by_host;
        given.hash_blocked = !by_host;
        assert_string_equal(ask("POST", "", "api/x"), "451 UNLAWFUL");
        assert_string_equal(ask("GET", "", "x"), "451 UNLAWFUL");
    }
}

SCENARIO(every_query_counts_against_the_rate)
{
    static const char *const cases[][3] = {{"/node/{id}/rewards", "", "404 NODE_UNKNOWN"},
                                           {"/receipt/{id}", "", "404 RECEIPT_UNKNOWN"},
                                           {"/lease/{id}", "", "404 LEASE_UNKNOWN"},
                                           {"/chain/{call}/{address}", "other", "404 NOT_FOUND"},
                                           {"/explorer/{part}", "accounts", "501 NOT_PUBLIC"},
                                           {"/explorer/{part}", "batches", "501 NO_INDEX"}};
    options.rate = 1;
    options.apps = true;
    start();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fake.now_ms += 60000;
        assert_string_equal(ask("GET", cases[i][0], cases[i][1]), cases[i][2]);
        assert_string_equal(ask("GET", cases[i][0], cases[i][1]), "429 RATE");
    }
    assert_string_equal(ask("GET", "/delegator/{address}/rewards", ""), "429 RATE");
    given.host = "a.test";
    assert_string_equal(ask("GET", "/.dsdn/log", ""), "429 RATE");
}

SCENARIO(each_metric_has_its_value_and_a_closed_market_has_none)
{
    static const uint32_t market[] = {dsdn_TABLE_quote, dsdn_TABLE_auction, dsdn_TABLE_contract,
                                      dsdn_TABLE_task_dispute, dsdn_TABLE_model};
    given.open_sites = 11;
    start();
    assert_string_equal(fake_figures("files"), "requests+=1 refused+=2 broken+=3 bytes+=4 open=5 memory=6");
    assert_string_equal(fake_figures("sites"),
                        "requests+=7 refused+=8 broken+=9 bytes+=10 open=11 memory=12");
    assert_string_equal(fake_figures("apps"), "runs+=13 failed+=14 refused+=15");
    assert_string_equal(fake_figures("http"), "connections=16 requests+=17");
    for (int listed = 0; listed < 2; listed++) {
        chain_set(&chain, "market_listed", listed);
        for (uint32_t i = 0; i < 5; i++) chain_state(&chain)->tables[market[i]].live_cnt = i + 1;
        assert_string_equal(fake_figures("market"),
                            listed ? "quotes=0 auctions=0 contracts=0 disputes=0 models=0"
                                   : "quotes=1 auctions=2 contracts=3 disputes=4 models=5");
        for (uint32_t i = 0; i < 5; i++) chain_state(&chain)->tables[market[i]].live_cnt = 0;
    }
    assert_string_equal(ask("GET", "/explorer/{part}", "market"), "403 MARKET_UNLISTED");
    assert_string_equal(ask("GET", "/explorer/{part}", "accounts"), "501 NOT_PUBLIC");
}

INSTEAD(void, host_offer, (struct host * h, const char *name, const char *address))
{
    (void)h;
    assert_string_equal(name, "gateway");
    offered = address;
}

INSTEAD(void, handlers_cancel, (struct handlers * handlers))
{
    cancelled = handlers;
    __real_handlers_cancel(handlers);
}

SCENARIO(an_invalid_host_name_is_no_site)
{
    options.site_domain = "a/b";
    assert_int_equal(fake.service->open(fake.host, NULL), DSDN_E_USAGE);
    options.site_domain = NULL;
    start();
    given.host = "a.test/";
    assert_string_equal(ask("GET", "", "x"), "no route");
    fake.routes[1].answer(fake.host, &(struct dsdn_request){.route = &fake.routes[1]});
    assert_string_equal(seen.answer, "404 NOT_FOUND");
    spew_private(hosts.text, "a/b " LABEL "\n");
    tick_after(1000);
    assert_true(logged("hosts, line 1"));
}

SCENARIO(it_does_not_start_without_threads_for_handlers)
{
    options.apps = true;
    fail_named("host_open_jobs", DSDN_E_IO);
    assert_int_equal(fake.service->open(fake.host, NULL), DSDN_E_IO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_part_gets_its_options_and_its_steps),
        cmocka_unit_test(the_lists_are_read_every_second_and_outlast_a_bad_edit),
        cmocka_unit_test(it_does_not_start_without_its_deny_list),
        cmocka_unit_test(an_object_is_a_file_or_a_sandboxed_site),
        cmocka_unit_test(the_host_of_a_site_has_no_other_routes),
        cmocka_unit_test(handlers_run_only_for_sites_that_are_not_blocked),
        cmocka_unit_test(every_query_counts_against_the_rate),
        cmocka_unit_test(each_metric_has_its_value_and_a_closed_market_has_none),
        cmocka_unit_test(an_invalid_host_name_is_no_site),
        cmocka_unit_test(it_does_not_start_without_threads_for_handlers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
