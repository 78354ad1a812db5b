/* link: --wrap=bucket_download_read --wrap=space_index_bytes --wrap=dsdn_answer --wrap=dsdn_answer_header
 * --wrap=dsdn_answer_error --wrap=dsdn_answer_not_modified --wrap=dsdn_answer_stream --wrap=dsdn_request_head
 * --wrap=dsdn_request_header --wrap=dsdn_request_address --wrap=clock_ticks --wrap=dsdn_limit_new */
/* Sites on the fake network: which file answers a path, with which headers, and what a hostile owner or
 * client can make it cost. */
#include "products/storage/gateway/label.h"
#include "net/clock.h"
#include "products/storage/gateway/serve.h"
#include "tests/support/fail_call.h"
#include "products/storage/gateway/site.h"
#include "tests/support/space_rig.h"
#include "products/storage/buckets/private.h"
#include "products/storage/gateway/limit.h"
#include "products/storage/gateway/site_private.h"
#include "products/storage/gateway/gzip_cache.h"

#include <isa-l/igzip_lib.h>
#include <sodium.h>

enum { MEMORY = 16 << 20, RATE = 20, BODY_MAX = 3 << 20 };
enum site_name { PUBLIC_SITE, PRIVATE_SITE, NO_SITE, DENIED_SITE };

static struct {
    struct side *side;
    struct bucket *bucket;
    struct sites *sites;
    struct site_get *get;
    const struct dsdn_gateway_answer *answer;
    size_t len;
    char body[BODY_MAX + 1];
} t;

static enum site_standing find(void *self, const uint8_t key[32], struct bucket_id *id)
{
    (void)self;
    *id = *bucket_id(key[0] == PRIVATE_SITE ? t.side->bucket : t.bucket);
    return key[0] == NO_SITE ? SITE_UNKNOWN : key[0] == DENIED_SITE ? SITE_UNLAWFUL : SITE_PUBLIC;
}

static void more(void *self, void *user)
{
    (void)self;
    if (user) ++*(int *)user;
}

static void put_bytes(const char *key, struct dsdn_view bytes)
{
    RIG_OK(rig_try_put(t.bucket, key, bytes, (struct bucket_change){0}, 0, NULL));
}

/* Writes `key` with the bytes of index.html, or with these spans. */
static void put_entry(const char *key, const struct bucket_attribute *attributes, uint32_t attribute_cnt, const struct bucket_span *spans,
                      uint32_t span_cnt)
{
    struct bucket_entry *like;
    RIG_OK(bucket_get(t.bucket, bucket_key_of("index.html"), &like, &rig.error));
    struct bucket_extent extent = spans ? (struct bucket_extent){.span_cnt = span_cnt, .spans = spans} : like->extents[0];
    for (uint32_t i = 0; i < span_cnt; i++) extent.size += spans[i].len;
    const struct bucket_entry e = {bucket_key_of(key), BUCKET_OBJECT,      .size = extent.size, .attribute_cnt = attribute_cnt,
                                   .extent_cnt = 1,    .attributes = attributes, .extents = &extent};
    RIG_OK(bucket_write(t.bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    free(like);
}

static int setup(void **state)
{
    rig_setup(state);
    t.side = side_start(0);
    RIG_OK(space_create(t.side->space, &(struct bucket_settings){.name = "site", .copies = 1, .keep_ms = 86400000}, &t.bucket, NULL, &rig.error));
    rig_put(t.side->bucket, "index.html", "secret");
    rig_put(t.bucket, "index.html", "<h1>home</h1>");
    rig_put(t.bucket, "a b/index.html", "folder");
    side_flush(t.side);
    const struct sites_options options = {&fake_join(rig.net, NULL)->remote, t.side->options.genesis, NULL, RATE, MEMORY, 0, 0x9e3779b97f4a7c15, find, more, NULL};
    RIG_OK(sites_open(&options, &t.sites, &rig.error));
    sites_step(t.sites, rig.now_ms);
    return 0;
}

static int teardown(void **state)
{
    struct dsdn_gateway_counts counts;
    site_get_free(t.get);
    t.get = NULL;
    sites_counts(t.sites, &counts);
    assert_int_equal(counts.open + counts.memory, 0);
    sites_close(t.sites);
    bucket_release(t.bucket);
    return rig_teardown(state);
}

static void step(void)
{
    (void)fake_serve(rig.net);
    sites_step(t.sites, rig.now_ms += 100);
}

static void begin(struct site_ask ask)
{
    site_get_free(t.get);
    t.get = sites_get(t.sites, &ask, rig.now_ms);
    t.len = 0;
}

/* Returns the status, or 0 if the body was broken off. */
static int finish(void)
{
    for (int i = 0; !(t.answer = site_get_answer(t.get)); i++, step()) assert_true(i < 500);
    for (int i = 0; t.len < t.answer->len; i++) {
        ssize_t got = site_get_read(t.get, (uint8_t *)t.body + t.len, 50000, rig.now_ms);
        assert_true(i < 1000);
        if (got == DSDN_GET_BREAK) return 0;
        if (!got) step();
        t.len += (size_t)got;
    }
    t.body[t.len] = 0;
    return t.answer->status;
}

#define ASK(...) (begin((struct site_ask){__VA_ARGS__}), finish())

static const char *header(const char *name)
{
    for (int i = 0; t.answer->headers[i].name; i++)
        if (!strcmp(t.answer->headers[i].name, name)) return t.answer->headers[i].value;
    return "none";
}

static void paths_find_files(void **state)
{
    static const char *const absent[] = {"nothing", "index.html/", ".dsdn/index.html", ".dsdn/", ".dsdn", "\377c", "octal", "decimal", "a b/../index.html"};
    char long_path[1100] = "";
    (void)state;
    assert_int_equal(ASK(.path = ""), 200);
    assert_string_equal(t.body, "<h1>home</h1>");
    assert_string_equal(t.answer->type, "text/html; charset=utf-8");
    assert_string_equal(header("X-Content-Type-Options"), "nosniff");
    assert_string_equal(header("Content-Security-Policy"), "none");
    assert_int_equal(ASK(.path = "a b/", .shared_origin = true), 200);
    assert_string_equal(header("Content-Security-Policy"), "sandbox");
    assert_int_equal(ASK(.path = "a b", .query = "q=%41&\r\n"), 301);
    assert_string_equal(header("Location"), "./a%20b/?q=%41&%0D%0A");
    assert_int_equal(ASK(.path = "nothing"), 404);
    assert_string_equal(t.answer->code, "NOT_FOUND");
    assert_int_equal(ASK(.path = "", .http.name = {PRIVATE_SITE}), 404);
    assert_int_equal(ASK(.path = "", .http.name = {NO_SITE}), 404);
    assert_int_equal(ASK(.path = NULL, .http.name = {DENIED_SITE}), 451);

    memset(long_path, 'x', BUCKET_KEY_MAX);
    rig_put(t.bucket, long_path, "long");
    rig_put(t.bucket, "404.html", "lost");
    rig_put(t.bucket, "/example.org/index.html", "trap");
    rig_put(t.bucket, ".dsdn/index.html", "hidden");
    rig_put(t.bucket, "\377c", "internal");
    put_entry("octal", &(struct bucket_attribute){"x-amz-meta-mode", "120777"}, 1, NULL, 0);
    put_entry("decimal", &(struct bucket_attribute){"x-amz-meta-mode", "41471"}, 1, NULL, 0);
    put_entry("regular", &(struct bucket_attribute){"x-amz-meta-mode", "100644"}, 1, NULL, 0);
    side_flush(t.side);
    for (size_t i = 0; i < sizeof absent / sizeof *absent; i++) {
        assert_int_equal(ASK(.path = absent[i], .http.range = "bytes=1-2", .http.if_none_match = "*"), 404);
        assert_string_equal(t.body, "lost");
    }
    assert_int_equal(ASK(.path = "regular"), 200);
    assert_int_equal(ASK(.path = "/example.org"), 301);
    assert_string_equal(header("Location"), "./example.org/");
    assert_int_equal(ASK(.path = long_path), 200);
    long_path[BUCKET_KEY_MAX] = '/';
    assert_int_equal(ASK(.path = long_path), 404);
}

static void conditions_and_ranges(void **state)
{
    char tag[64], weak[80], list[80];
    (void)state;
    assert_int_equal(ASK(.path = ""), 200);
    (void)snprintf(tag, sizeof tag, "%s", header("ETag"));
    (void)snprintf(weak, sizeof weak, "W/%s", tag);
    (void)snprintf(list, sizeof list, "\"other\", %s", tag);
    assert_int_equal(ASK(.path = "", .http.if_none_match = weak), 304);
    assert_int_equal(ASK(.path = "", .http.if_match = weak), 412);
    assert_int_equal(ASK(.path = "", .http.if_match = list), 200);
    const char *const inexact[] = {weak, list, "*", "Sun, 06 Nov 1994 08:49:37 GMT"};
    for (size_t i = 0; i < sizeof inexact / sizeof *inexact; i++)
        assert_int_equal(ASK(.path = "", .http.range = "bytes=4-7", .http.if_range = inexact[i]), 200);
    assert_int_equal(ASK(.path = "", .http.if_none_match = tag), 304);
    assert_int_equal(t.answer->size, 13);
    assert_int_equal(ASK(.path = "", .http.if_match = "\"other\""), 412);
    assert_int_equal(ASK(.path = "", .http.range = "bytes=4-7", .http.if_range = tag), 206);
    assert_string_equal(t.body, "home");
    assert_string_equal(header("Content-Range"), "bytes 4-7/13");
    assert_int_equal(ASK(.path = "", .http.range = "bytes=13-"), 416);
    assert_string_equal(header("Content-Range"), "bytes */13");
    rig_put(t.bucket, "index.html", "new");
    side_flush(t.side);
    assert_int_equal(ASK(.path = "", .http.if_none_match = tag, .http.range = "bytes=1-", .http.if_range = tag), 200);
    assert_string_equal(t.body, "new");
}

static void a_page_is_found_without_its_extension(void **state)
{
    static const char *const pages[][2] = {{"blog", "blog.html"}, {"blog/v1.2", "blog/v1.2.html"}};
    (void)state;
    for (int i = 0; i < 2; i++) rig_put(t.bucket, pages[i][1], pages[i][0]);
    rig_put(t.bucket, "a b.html", "beside a folder with an index");
    rig_put(t.bucket, "blog/opengraph-image", "picture");
    side_flush(t.side);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(ASK(.path = pages[i][0]), 200);
        assert_string_equal(t.body, pages[i][0]);
        assert_string_equal(t.answer->type, "text/html; charset=utf-8");
    }
    assert_int_equal(ASK(.path = "blog/v1.2/", .query = "q"), 301);
    assert_string_equal(header("Location"), "../v1.2?q");
    assert_int_equal(ASK(.path = "a b"), 301);
    assert_int_equal(ASK(.path = "blog", .exact = true), 404);
    assert_int_equal(ASK(.path = "blog/opengraph-image"), 200);
    assert_string_equal(t.answer->type, "image/png");
}

static void only_routes_get_the_page_of_an_app(void **state)
{
    static const char browser[] = "text/html,application/xml;q=0.9,*/*;q=0.8";
    static const struct {
        const char *path, *accept, *destination;
        int status;
    } cases[] = {{"cart", browser, "document", 200}, {"users/j.doe", browser, NULL, 200}, {"v1.2/cart/", "*/*", NULL, 200},
                 {"cart", NULL, NULL, 200},          {"old.js", browser, NULL, 404},      {"old.data", "*/*", NULL, 404},
                 {"chunk", "*/*", "script", 404},    {"logo", "image/*,*/*", NULL, 404},  {"api/users", browser, NULL, 404},
                 {".git/config", browser, NULL, 404}};
    (void)state;
    rig_put(t.bucket, "200.html", "app");
    rig_put(t.bucket, "404.html", "lost");
    side_flush(t.side);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(ASK(.path = cases[i].path, .accept = cases[i].accept, .destination = cases[i].destination), cases[i].status);
        assert_string_equal(t.body, cases[i].status == 200 ? "app" : "lost");
        assert_string_equal(header("Vary"), "Accept-Encoding, Accept, Sec-Fetch-Dest");
    }
}

static uint8_t script[1 << 20];

static void assert_inflates_to_script(const void *bytes, size_t len, size_t script_len)
{
    static uint8_t plain[sizeof script];
    static struct inflate_state z;
    isal_inflate_init(&z);
    z.crc_flag = ISAL_GZIP;
    z.next_in = (uint8_t *)bytes;
    z.avail_in = (uint32_t)len;
    z.next_out = plain;
    z.avail_out = sizeof plain;
    assert_int_equal(isal_inflate_stateless(&z), ISAL_DECOMP_OK);
    assert_true(len < script_len && z.total_out == script_len && !memcmp(plain, script, script_len));
}

static void text_is_compressed_for_clients_that_accept_it(void **state)
{
    enum { LEN = 200000 };
    static const char *const refusing[] = {NULL, "", "br", "gzipped", "gzip;q=0", "*, gzip ; Q=0.00", "*;q=0"};
    static const char *const accepting[] = {"gzip", "br;q=0, GZip;q=0.01", "*"};
    static const char *const as_stored[] = {"noise.txt", "a.png", "a b/", "packed.js", "fixed.js"};
    char plain_tag[64], tag[64];
    (void)state;
    randombytes_buf(script, LEN);
    put_bytes("noise.txt", (struct dsdn_view){script, LEN});
    for (size_t i = 0; i < LEN; i++) script[i] = (uint8_t)('a' + script[i] % 4);
    put_bytes("index.html", (struct dsdn_view){script, LEN});
    put_entry("a.png", NULL, 0, NULL, 0);
    put_entry("packed.js", &(struct bucket_attribute){"content-encoding", "br"}, 1, NULL, 0);
    put_entry("fixed.js", &(struct bucket_attribute){"cache-control", "public, no-transform"}, 1, NULL, 0);
    side_flush(t.side);
    for (size_t i = 0; i < sizeof as_stored / sizeof *as_stored; i++) {
        assert_int_equal(ASK(.path = as_stored[i], .accept_encoding = "gzip"), 200);
        assert_string_not_equal(header("Content-Encoding"), "gzip");
    }
    for (size_t i = 0; i < sizeof refusing / sizeof *refusing; i++) {
        assert_true(ASK(.path = "", .accept_encoding = refusing[i]) == 200 && t.len == LEN);
        assert_string_equal(header("Vary"), "Accept-Encoding");
    }
    (void)snprintf(plain_tag, sizeof plain_tag, "%s", header("ETag"));
    for (size_t i = 0; i < sizeof accepting / sizeof *accepting; i++) {
        assert_int_equal(ASK(.path = "", .accept_encoding = accepting[i]), 200);
        assert_string_equal(header("Content-Encoding"), "gzip");
        assert_inflates_to_script(t.body, t.len, LEN);
    }
    (void)snprintf(tag, sizeof tag, "%s", header("ETag"));
    size_t len = t.len;
    begin((struct site_ask){.path = "", .accept_encoding = "gzip", .http.head = true});
    assert_int_equal(site_get_answer(t.get)->len, len);
    assert_true(ASK(.path = "", .accept_encoding = "gzip", .http.if_none_match = tag) == 304 && t.answer->size == len);
    assert_string_equal(header("Vary"), "Accept-Encoding");
    assert_int_equal(ASK(.path = "", .http.if_none_match = tag), 200);
    assert_int_equal(ASK(.path = "", .accept_encoding = "gzip", .http.if_none_match = plain_tag), 304);
    assert_int_equal(ASK(.path = "", .accept_encoding = "gzip", .http.if_match = plain_tag), 200);
    assert_int_equal(ASK(.path = "", .accept_encoding = "gzip", .http.range = "bytes=5-", .http.if_range = tag), 200);
    assert_int_equal(ASK(.path = "", .accept_encoding = "gzip", .http.range = "bytes=5-"), 206);
    assert_memory_equal(t.body, script + 5, LEN - 5);

    script[0] = '!';
    put_bytes("index.html", (struct dsdn_view){script, LEN});
    side_flush(t.side);
    assert_int_equal(ASK(.path = "", .accept_encoding = "gzip", .http.if_none_match = tag), 200);
    assert_inflates_to_script(t.body, t.len, LEN);
}

static void compression_is_limited_and_not_repeated(void **state)
{
    enum { PER_SECOND = GZIP_BYTES_PER_SECOND / sizeof script };
    char names[PER_SECOND + 1][16];
    (void)state;
    put_bytes("index.html", (struct dsdn_view){memset(script, 'x', sizeof script), sizeof script});
    for (int i = 0; i <= PER_SECOND; i++) {
        (void)snprintf(names[i], sizeof *names, "%d.js", i);
        put_entry(names[i], &(struct bucket_attribute){"x-amz-meta-name", names[i]}, 1, NULL, 0);
    }
    side_flush(t.side);
    assert_int_equal(ASK(.path = ""), 200); /* the rest comes from memory, and no time passes */
    for (int round = 0; round < 2; round++)
        for (int i = 0; i <= PER_SECOND; i++) {
            assert_int_equal(ASK(.path = names[i], .accept_encoding = "gzip"), 200);
            assert_string_equal(header("Content-Encoding"), i < PER_SECOND ? "gzip" : "none");
        }
    rig.now_ms += 1000;
    assert_int_equal(ASK(.path = names[PER_SECOND], .accept_encoding = "gzip"), 200);
    assert_inflates_to_script(t.body, t.len, sizeof script);
}

static void a_compressed_file_outlives_its_place_in_the_cache(void **state)
{
    const struct dsdn_view plain = {memset(script, 'x', 1000), 1000};
    const uint8_t held_key[32] = {0}, used_key[32] = {1};
    struct gzip_cache *cache = gzip_cache_new(2000, 1);
    struct gzip_file *held = gzip_cache_add(cache, held_key, plain);
    (void)state;
    assert_false(gzip_cache_admit(cache, 2000, 0));
    for (uint8_t i = 1; i < 100; i++) {
        gzip_file_release(gzip_cache_add(cache, (uint8_t[32]){i}, plain));
        struct gzip_file *used = gzip_cache_find(cache, used_key);
        assert_non_null(used);
        gzip_file_release(used);
    }
    assert_null(gzip_cache_find(cache, held_key));
    assert_inflates_to_script(held->bytes, held->len, plain.len);
    gzip_file_release(held);
    gzip_cache_free(cache);
}

static void few_attributes_become_headers(void **state)
{
    static const struct bucket_attribute good[] = {{"cache-control", "max-age=9"}, {"content-disposition", "inline"}, {"content-encoding", "gzip"},
                                                   {"content-language", "id"},     {"content-type", "image/x+xml"},   {"set-cookie", "a=b"}};
    static const struct bucket_attribute bad[] = {{"cache-control", "x\r\nSet-Cookie: a=b"}, {"content-language", "\xe9"},
                                                  {"content-type", "text/plain;\r\nA: b"},  {"content-security-policy", "x"}};
    (void)state;
    put_entry("good.png", good, 6, NULL, 0);
    put_entry("bad.css", bad, 4, NULL, 0);
    put_entry("s3.mjs", &(struct bucket_attribute){"content-type", "binary/octet-stream"}, 1, NULL, 0);
    side_flush(t.side);
    assert_int_equal(ASK(.path = "good.png", .shared_origin = true, .http.range = "bytes=0-1"), 206);
    assert_string_equal(t.answer->type, "image/x+xml");
    assert_string_equal(header("Content-Security-Policy"), "sandbox");
    assert_string_equal(header("Cache-Control"), "max-age=9");
    assert_string_equal(header("Content-Encoding"), "gzip");
    assert_null(t.answer->headers[9].name); /* the other six are the gateway's, the disposition and the language */
    assert_int_equal(ASK(.path = "bad.css"), 200);
    assert_string_equal(t.answer->type, "text/css; charset=utf-8");
    assert_string_equal(header("Cache-Control"), "no-cache");
    assert_null(t.answer->headers[4].name);
    assert_int_equal(ASK(.path = "s3.mjs"), 200);
    assert_string_equal(t.answer->type, "text/javascript; charset=utf-8");
}

/* The head moves between any two steps of the request. */
static void a_response_stays_at_one_commit(void **state)
{
    static uint8_t bytes[BODY_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i ^ i >> 11);
    put_bytes("film", (struct dsdn_view){bytes, sizeof bytes});
    side_flush(t.side);
    begin((struct site_ask){.path = "film"});
    for (int moves = 0; !site_get_answer(t.get); moves++, step()) {
        assert_true(moves < 8);
        rig_put(t.bucket, "film", "another");
        side_flush(t.side);
    }
    assert_int_equal(finish(), 200);
    assert_int_equal(t.len, sizeof bytes);
    assert_memory_equal(t.body, bytes, sizeof bytes);
    assert_int_equal(ASK(.path = "film"), 200);
    assert_string_equal(t.body, "another");
}

static void costly_entries_are_refused(void **state)
{
    enum { SPANS = 500000 };
    static struct bucket_span spans[SPANS];
    struct bucket_entry *e;
    (void)state;
    RIG_OK(bucket_get(t.bucket, bucket_key_of("index.html"), &e, &rig.error));
    for (int i = 0; i < SPANS; i++) spans[i] = (struct bucket_span){e->extents->spans->pack, e->extents->spans->offset, 1};
    free(e);
    put_entry("few", NULL, 0, spans, 16);
    put_entry("many", NULL, 0, spans, 17);
    put_entry("huge", NULL, 0, spans, SPANS);
    spans[0].len = BUCKET_PACK_MAX - spans[0].offset;
    put_entry("padded", NULL, 0, spans, 18); /* a long span earns no credit for later */
    side_flush(t.side);
    uint64_t before = rig.net->count.fetched_bytes;
    assert_int_equal(ASK(.path = "few"), 200);
    assert_string_equal(t.body, "<<<<<<<<<<<<<<<<");
    for (const char *const *path = (const char *const[]){"many", "huge", "padded", NULL}; *path; path++) {
        assert_int_equal(ASK(.path = *path), 502);
        assert_string_equal(t.answer->code, "TOO_COSTLY");
    }
    assert_true(rig.net->count.fetched_bytes - before < 2 << 20);
}

static void absent_nodes(void **state)
{
    static uint8_t bytes[BODY_MAX];
    (void)state;
    put_bytes("film", (struct dsdn_view){bytes, sizeof bytes});
    side_flush(t.side);
    rig.net->nodes_away = true;
    assert_int_equal(ASK(.path = ""), 502);
    rig.net->nodes_away = false;
    rig.net->nodes_slow = true;
    for (int i = 0; i < 20; i++) step();
    assert_int_equal(ASK(.path = ""), 504);
    rig.net->nodes_slow = false;
    assert_int_equal(ASK(.path = "film", .http.range = "bytes=0-0"), 206);
    rig.net->nodes_away = true;
    assert_int_equal(ASK(.path = "film"), 0);
    assert_true(t.len && t.len < sizeof bytes);
}

/* 200 requests at once wait for memory instead of failing, and leave some for other addresses. */
static void a_page_with_many_assets(void **state)
{
    enum { ASSETS = 200 };
    struct site_get *gets[ASSETS];
    struct dsdn_gateway_counts counts;
    int told = 0, open = ASSETS;
    (void)state;
    for (int i = 0; i < ASSETS; i++) gets[i] = sites_get(t.sites, &(struct site_ask){.path = "", .http.user = &told}, rig.now_ms);
    sites_counts(t.sites, &counts);
    assert_in_range(counts.memory, MEMORY / 8, MEMORY / 4);
    assert_int_equal(ASK(.path = "", .http.address = {1}), 200);
    for (int steps = 0; open; steps++, step())
        for (int i = 0; i < ASSETS; i++) {
            assert_true(steps < 50);
            if (!gets[i] || !site_get_answer(gets[i])) continue;
            assert_int_equal(site_get_answer(gets[i])->status, 200);
            site_get_free(gets[i]);
            gets[i] = NULL;
            open--;
        }
    assert_int_equal(told, ASSETS);
    for (int i = ASSETS; i < RATE * SITE_RATE_FACTOR; i++) assert_int_equal(ASK(.path = ""), 200);
    assert_int_equal(ASK(.path = ""), 429);
    assert_int_equal(ASK(.path = "", .http.address = {1}), 200);
}

static void labels_and_hosts(void **state)
{
    static const char *const bad_hosts[] = {"", ".", "a..b", ".a", "a..", "[::1]:80", "a:b", "a, b", "a:1:2"};
    uint8_t key[32], again[32];
    char label[SITE_LABEL_LEN + 1], host[SITE_HOST_CAP];
    (void)state;
    for (uint8_t i = 0; i < 32; i++) key[i] = i;
    site_label(key, label);
    assert_string_equal(label, "aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypq");
    assert_true(site_key_parse(label, SITE_LABEL_LEN, again));
    assert_memory_equal(key, again, 32);
    label[SITE_LABEL_LEN - 1]++;
    assert_false(site_key_parse(label, SITE_LABEL_LEN, again));
    assert_true(site_host_parse("WWW.Example.org.:8080", host));
    assert_string_equal(host, "www.example.org");
    for (size_t i = 0; i < sizeof bad_hosts / sizeof *bad_hosts; i++) assert_false(site_host_parse(bad_hosts[i], host));
}

static void the_values_of_headers_have_limits(void **state)
{
    static const struct {
        const char *name;
        int len;
        bool kept;
    } cases[] = {{"cache-control", 256, true},
                 {"cache-control", 257, false},
                 {"content-type", 159, true},
                 {"content-type", 160, false}};
    char value[300];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(value, sizeof value, "a/b; ~%0*d", cases[i].len - 6, 0);
        put_entry("404.html", &(struct bucket_attribute){cases[i].name, value}, 1, NULL, 0);
        side_flush(t.side);
        assert_int_equal(ASK(.path = "404.html"), 200);
        assert_int_equal(*header("Cache-Control") == 'a' || *t.answer->type == 'a', cases[i].kept);
        assert_int_equal(ASK(.path = "nothing"), 404);
        assert_string_equal(header("Cache-Control"), "no-cache");
    }
}

static void an_exact_path_has_no_substitute(void **state)
{
    (void)state;
    rig_put(t.bucket, "404.html", "lost");
    rig_put(t.bucket, ".dsdn/file", "hidden");
    side_flush(t.side);
    assert_int_equal(ASK(.path = ".dsdn/file", .exact = true), 200);
    assert_int_equal(ASK(.path = "a b", .exact = true), 404);
    assert_string_equal(header("Cache-Control"), "no-store");
    assert_string_equal(header("Retry-After"), "none");
    begin((struct site_ask){.path = "", .http = {.head = true, .range = "bytes=0-1"}});
    assert_non_null(t.answer = site_get_answer(t.get));
    assert_true(t.answer->status == 200 && t.answer->len == 13);
}

static void a_lookup_may_take_twenty_seconds(void **state)
{
    struct dsdn_gateway_counts counts;
    (void)state;
    rig.net->nodes_slow = true;
    for (uint64_t ms = 19999; ms <= 20000; ms++) {
        begin((struct site_ask){.path = ""});
        sites_step(t.sites, rig.now_ms += ms);
        assert_int_equal(site_get_answer(t.get) != NULL, ms == 20000);
    }
    assert_int_equal(finish(), 504);
    assert_string_equal(header("Retry-After"), "10");
    sites_counts(t.sites, &counts);
    assert_true(counts.requests == 2 && counts.open == 1 && !counts.memory && !counts.broken &&
                !counts.refused);
}

static void a_redirect_keeps_a_query_of_2048_bytes(void **state)
{
    static char query[2050];
    (void)state;
    for (size_t len = 2048; len <= 2049; len++) {
        assert_int_equal(ASK(.path = NULL, .query = memset(query, 'q', len)), 301);
        assert_int_equal(strlen(header("Location")), 2 + 64 + 1 + (len == 2048 ? 1 + len : 0));
        assert_string_equal(header("Cache-Control"), "no-cache");
    }
}

static void a_body_outlasts_a_short_outage_and_a_long_one_is_counted(void **state)
{
    static uint8_t bytes[BODY_MAX];
    struct dsdn_gateway_counts counts;
    (void)state;
    put_bytes("film", (struct dsdn_view){bytes, sizeof bytes});
    side_flush(t.side);
    assert_int_equal(ASK(.path = "film", .http.range = "bytes=0-0"), 206);
    rig.net->nodes_away = true;
    assert_int_equal(ASK(.path = "film"), 0);
    const size_t sent = 1 + t.len;
    begin((struct site_ask){.path = "film"});
    for (int i = 0; i < 300; i++) step(); /* the client is slow */
    t.len = (size_t)site_get_read(t.get, bytes, sizeof bytes, rig.now_ms);
    for (int i = 0; i < 100; i++) step();
    rig.net->nodes_away = false;
    assert_int_equal(finish(), 200);
    sites_counts(t.sites, &counts);
    assert_true(counts.broken == 1 && counts.bytes == sent + sizeof bytes && !counts.refused);
}

static void a_request_that_finds_no_memory_in_time_is_refused(void **state)
{
    struct site_get *unread[RATE * SITE_RATE_FACTOR - 2];
    struct dsdn_gateway_counts before, after;
    (void)state;
    assert_int_equal(ASK(.path = ""), 200);
    site_get_free(t.get);
    t.get = NULL;
    for (size_t i = 0; i < RATE * SITE_RATE_FACTOR - 2; i++)
        unread[i] = sites_get(t.sites, &(struct site_ask){.path = ""}, rig.now_ms);
    assert_int_equal(ASK(.path = ""), 503);
    assert_string_equal(header("Retry-After"), "5");
    sites_counts(t.sites, &before);
    assert_int_equal(ASK(.path = ""), 429);
    assert_string_equal(header("Retry-After"), "40");
    sites_counts(t.sites, &after);
    assert_true(before.refused && after.refused == before.refused + 1 && !after.broken);
    for (size_t i = 0; i < RATE * SITE_RATE_FACTOR - 2; i++) site_get_free(unread[i]);
}

#define SITE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

FAILS(bucket_download_read, (struct bucket_download * d, struct dsdn_view *bytes, ERROR), (d, bytes, why))

static uint64_t lookup_bytes; /* of index that each lookup seems to decode; 0: the real number */

INSTEAD(uint64_t, space_index_bytes, (const struct space *space))
{
    static uint64_t total;
    return lookup_bytes ? total += lookup_bytes : __real_space_index_bytes(space);
}

static void a_failure_before_the_body_has_its_code(void **state)
{
    (void)state;
    static const struct {
        int rc;
        const char *code;
    } cases[] = {{DSDN_E_IO, "NO_HOLDER"},
                 {DSDN_E_INCOMPLETE, "NO_HOLDER"},
                 {DSDN_E_CHECKSUM, "NO_FILE"},
                 {DSDN_E_NO_MEMORY, "BUSY"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fail_call(1, cases[i].rc);
        assert_true(ASK(.path = "") >= 502);
        assert_string_equal(t.answer->code, cases[i].code);
    }
    for (lookup_bytes = 4 << 20; lookup_bytes <= (4 << 20) + 1; lookup_bytes++)
        assert_int_equal(ASK(.path = ""), lookup_bytes % 2 ? 502 : 200);
    lookup_bytes = 0;
    fake_erase(rig.net, fake_find(rig.net, FAKE_HEAD, bucket_id(t.bucket), 0));
    assert_int_equal(ASK(.path = ""), 404);
}

static void useless_attributes_are_ignored(void **state)
{
    (void)state;
    static const struct bucket_attribute cases[] = {{"content-type", "Application/Octet-Stream"},
                                                    {"content-type", "text/\x7f"},
                                                    {"cache-control", ""},
                                                    {"x-amz-meta-mode", "120777x"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        put_entry("a.html", &cases[i], 1, NULL, 0);
        side_flush(t.side);
        assert_int_equal(ASK(.path = "a.html"), 200);
        assert_string_equal(t.answer->type, "text/html; charset=utf-8");
        assert_true(*header("Cache-Control"));
    }
}

/* ---- from a request of the server to its response ---- */

static struct dsdn_pair asked;
static char response[1024];
#define RESPOND(...) ((void)r, (void)snprintf(strchr(response, 0), 200, __VA_ARGS__))

INSTEAD(uint64_t, clock_ticks, (void))
{
    return rig.now_ms;
}

INSTEAD(const struct dsdn_http_head *, dsdn_request_head, (const struct dsdn_request *r))
{
    static const struct dsdn_http_head head = {.target = "/?q=1"};
    return (void)r, &head;
}

INSTEAD(const char *, dsdn_request_header, (const struct dsdn_request *r, const char *name))
{
    return (void)r, strcmp(name, asked.name) == 0 ? asked.value : NULL;
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t out[16]))
{
    (void)r, memset(out, 0, 16);
}

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    if (!strcmp(name, "Location")) RESPOND("%s ", value);
}

INSTEAD(void, dsdn_answer,
        (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len))
{
    (void)type, (void)bytes, RESPOND("%u, %zu bytes", status, len);
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)message, RESPOND("%u %s", status, code);
}

INSTEAD(void, dsdn_answer_not_modified, (struct dsdn_request * r, uint64_t len))
{
    RESPOND("304, %d bytes", (int)len);
}

INSTEAD(void, dsdn_answer_stream,
        (struct dsdn_request * r, unsigned status, const char *type, uint64_t len, dsdn_stream_read *read))
{
    char body[32] = "";
    assert_int_equal(read(r, 0, body, sizeof body), len);
    RESPOND("%u %.9s %s", status, type, body);
}

static void each_answer_reaches_the_server(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        struct dsdn_pair header;
        const char *response;
    } cases[] = {{"", {"Range", "bytes=4-7"}, "206 text/html home"},
                 {"", {"If-None-Match", "*"}, "304, 13 bytes"},
                 {"", {"If-Match", "\"x\""}, "412 CHANGED"},
                 {"a b", {"", ""}, "./a%20b/?q=1 301, 0 bytes"}};
    static const uint8_t key[32] = {PUBLIC_SITE};
    assert_int_equal(ASK(.path = ""), 200); /* the rest comes from memory, at once */
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_request r = {.state = NULL};
        asked = cases[i].header;
        *response = 0;
        serve_site(t.sites, &r, key, &(struct site_ask){.path = cases[i].path});
        assert_string_equal(response, cases[i].response);
        r.gone(&r);
    }
    asked = (struct dsdn_pair){"If-Range", "tag"};
    struct dsdn_request head = {.head = true};
    assert_true(serve_ask(&head, key).head && serve_ask(&head, key).if_range == asked.value);
}

enum { FIRST_CHARGE = (32 + 64 + 256) << 10 }; /* of a request whose file is not yet known */

static void reopen_with_room_for(uint64_t charges, uint32_t rate)
{
    const struct sites_options options = {.remote = &fake_join(rig.net, NULL)->remote,
                                          .genesis = t.side->options.genesis,
                                          .rate = rate,
                                          .memory_max = 2 * charges,
                                          .patience_ms = 3000,
                                          .find = find,
                                          .more = more};
    sites_close(t.sites);
    RIG_OK(sites_open(&options, &t.sites, &rig.error));
    sites_step(t.sites, rig.now_ms);
}

static uint64_t charged(void)
{
    struct dsdn_gateway_counts counts;
    sites_counts(t.sites, &counts);
    return counts.memory;
}

static void a_request_waits_for_memory_and_gets_it_as_soon_as_it_is_free(void **state)
{
    (void)state;
    static const struct {
        uint32_t room, rate, admitted;
    } cases[] = {{2 * FIRST_CHARGE - 1, 0, 1},
                 {2 * FIRST_CHARGE, 0, 2},
                 {4 * FIRST_CHARGE - 1, RATE, 1},
                 {4 * FIRST_CHARGE, RATE, 2}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct site_get *gets[2];
        reopen_with_room_for(cases[i].room, cases[i].rate);
        for (int j = 0; j < 2; j++) gets[j] = sites_get(t.sites, &(struct site_ask){.path = ""}, rig.now_ms);
        assert_int_equal(charged(), cases[i].admitted * FIRST_CHARGE);
        site_get_free(gets[0]);
        sites_step(t.sites, rig.now_ms);
        assert_int_equal(charged(), FIRST_CHARGE);
        sites_step(t.sites, rig.now_ms + 3000);
        assert_int_equal(site_get_answer(gets[1])->status, 504);
        site_get_free(gets[1]);
    }
}

static void an_entry_is_charged_for_all_of_its_parts(void **state)
{
    (void)state;
    static char value[20000];
    const struct bucket_attribute attribute = {"name", memset(value, 'v', sizeof value - 1)};
    put_entry("small", &attribute, 1, NULL, 0);
    put_entry("large", &attribute, 1, &(struct bucket_span){bucket_root_pack(t.bucket->root), 0, 1 << 20}, 1);
    side_flush(t.side);
    reopen_with_room_for(FIRST_CHARGE, 0);
    assert_int_equal(ASK(.path = "small"), 200);
    assert_int_equal(charged(), (16 << 10) + 2 * t.len +
                                    strlen("small"
                                           "name") +
                                    strlen(value) + sizeof attribute + sizeof(struct bucket_extent) +
                                    sizeof(struct bucket_span));
    assert_int_equal(ASK(.path = "large"), 503);
}

static uint64_t limit_seed;

INSTEAD(struct dsdn_limit *, dsdn_limit_new, (uint32_t rate, uint64_t seed))
{
    limit_seed = seed;
    return __real_dsdn_limit_new(rate, seed);
}

static void the_rate_limit_gets_the_seed(void **state)
{
    (void)state;
    assert_int_equal(limit_seed, 0x9e3779b97f4a7c15);
}

static void each_refusal_has_its_status_code_and_pause(void **state)
{
    (void)state;
    static const char *const expected[] = {[SITE_NO_SITE] = "404 NOT_FOUND none",
                                           [SITE_NO_FILE] = "404 NOT_FOUND none",
                                           [SITE_IS_DENIED] = "410 DENIED none",
                                           [SITE_IS_UNLAWFUL] = "451 UNLAWFUL none",
                                           [SITE_CHANGED] = "412 CHANGED none",
                                           [SITE_RANGE] = "416 RANGE none",
                                           [SITE_RATE] = "429 RATE 1",
                                           [SITE_BUSY] = "503 BUSY 5",
                                           [SITE_DAMAGED] = "502 NO_FILE none",
                                           [SITE_COSTLY] = "502 TOO_COSTLY none",
                                           [SITE_NO_HOLDER] = "502 NO_HOLDER 10",
                                           [SITE_SLOW] = "504 SLOW 10",
                                           [SITE_NEEDS_KEY] = "403 NEEDS_KEY none"};
    static struct site_answer a;
    char text[64];
    t.answer = &a.http;
    for (unsigned why = 0; why < sizeof expected / sizeof *expected; why++) {
        site_refuse(&a, (enum site_refusal)why, 0);
        (void)snprintf(text, sizeof text, "%u %s %s", a.http.status, a.http.code, header("Retry-After"));
        assert_string_equal(text, expected[why]);
        assert_true(*a.http.message && !strcmp(header("Cache-Control"), "no-store") &&
                    !strcmp(header("X-Content-Type-Options"), "nosniff"));
    }
}

static void an_unknown_type_yields_to_the_extension_in_any_case(void **state)
{
    (void)state;
    static const struct bucket_attribute types[] = {{"content-type", "Application/Octet-Stream"},
                                                    {"content-type", "Binary/Octet-Stream"}};
    struct site_answer a = {.location = NULL};
    for (int i = 0; i < 2; i++) {
        site_describe(&a, &(struct site_ask){.path = ""},
                      &(struct bucket_entry){
                          .key = bucket_key_of("a.png"), .attributes = &types[i], .attribute_cnt = 1},
                      SITE_THE_FILE, 0);
        assert_string_equal(a.http.type, "image/png");
    }
}

static void a_key_of_64_characters_is_hexadecimal(void **state)
{
    (void)state;
    char text[65] = "";
    uint8_t key[32];
    assert_true(site_key_parse(memset(text, 'f', 64), 64, key) && key[31] == 255);
    text[63] = 'g';
    assert_false(site_key_parse(text, 64, key));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SITE_TEST(paths_find_files),
        SITE_TEST(conditions_and_ranges),
        SITE_TEST(a_page_is_found_without_its_extension),
        SITE_TEST(only_routes_get_the_page_of_an_app),
        SITE_TEST(text_is_compressed_for_clients_that_accept_it),
        SITE_TEST(compression_is_limited_and_not_repeated),
        cmocka_unit_test(a_compressed_file_outlives_its_place_in_the_cache),
        SITE_TEST(few_attributes_become_headers),
        SITE_TEST(a_response_stays_at_one_commit),
        SITE_TEST(costly_entries_are_refused),
        SITE_TEST(absent_nodes),
        SITE_TEST(a_page_with_many_assets),
        cmocka_unit_test(labels_and_hosts),
        SITE_TEST(the_values_of_headers_have_limits),
        SITE_TEST(an_exact_path_has_no_substitute),
        SITE_TEST(a_lookup_may_take_twenty_seconds),
        SITE_TEST(a_redirect_keeps_a_query_of_2048_bytes),
        SITE_TEST(a_body_outlasts_a_short_outage_and_a_long_one_is_counted),
        SITE_TEST(a_request_that_finds_no_memory_in_time_is_refused),
        SITE_TEST(a_failure_before_the_body_has_its_code),
        SITE_TEST(useless_attributes_are_ignored),
        SITE_TEST(each_answer_reaches_the_server),
        SITE_TEST(a_request_waits_for_memory_and_gets_it_as_soon_as_it_is_free),
        SITE_TEST(an_entry_is_charged_for_all_of_its_parts),
        SITE_TEST(the_rate_limit_gets_the_seed),
        SITE_TEST(each_refusal_has_its_status_code_and_pause),
        SITE_TEST(an_unknown_type_yields_to_the_extension_in_any_case),
        SITE_TEST(a_key_of_64_characters_is_hexadecimal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
