/* Whom the reader believes: lies of a node, witnesses, pins, the clock, and what an earlier run verified. */
#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/reader_private.h"
#include "tests/support/reader_util.h"
#include "tests/support/scratch.h"

#include <sys/resource.h>

/* ---- lies ----------------------------------------------------------------------------------------- */

struct lie {
    const char *fault;
    enum dsdn_da_answer answer;
    int code; /* 0: any but AGAIN */
    const char *words;
};

/* What was on its way when the node began to tell the truth may be a lie still. */
static void let_come(struct dsdn_reader *r, struct seen *s)
{
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    int rc = 1;
    for (int i = 0; rc && i < 3; i++) rc = dsdn_reader_next(r, 10000, &h, &answer, NULL);
    if (!rc) add(s, &h);
}

static void test_lies(void **state)
{
    static const struct lie lies[] = {
        {"{\"kind\":\"wrong_share\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_PROOF, DSDN_E_PROOF, "row"},
        {"{\"kind\":\"missing_share\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_PROOF, 0, NULL},
        {"{\"kind\":\"missing_row\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_PROOF, DSDN_E_PROOF, "rows"},
        {"{\"kind\":\"hide\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_PROOF, DSDN_E_PROOF, "0 rows"},
        {"{\"kind\":\"wrong_proof\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_PROOF, DSDN_E_PROOF, "row"},
        {"{\"kind\":\"wrong_dah\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_HEADER, 0, NULL},
        {"{\"kind\":\"forged_header\",\"text\":\"hash\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_HEADER, 0, NULL},
        {"{\"kind\":\"forged_header\",\"text\":\"time\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_HEADER, 0, NULL},
        {"{\"kind\":\"forged_header\",\"text\":\"validators\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_HEADER, 0,
         NULL},
        {"{\"kind\":\"fork\",\"text\":\"forger\",\"from\":%d,\"to\":%d}", DSDN_DA_BAD_HEADER, 0, NULL},
        {"{\"kind\":\"body\",\"text\":\"{}\",\"from\":%d,\"to\":%d}", DSDN_DA_MALFORMED, DSDN_E_IO, NULL},
        {"{\"kind\":\"status\",\"value\":401,\"from\":%d,\"to\":%d}", DSDN_DA_UNAUTHORISED, DSDN_E_INCOMPLETE,
         "401"},
        {"{\"kind\":\"error\",\"text\":\"requested header (7) is below Tail (9)\",\"from\":%d,\"to\":%d}",
         DSDN_DA_PRUNED, DSDN_E_INCOMPLETE, "below Tail"}};
    struct devnet d, honest;
    (void)state;
    start_chain(&d, 0);
    start_chain(&honest, 0);
    struct dsdn_endpoint_options nodes[2] = {node_at(&d), node_at(&honest)};
    uint64_t liar_at = 0;
    struct dsdn_reader_options o = options_for(nodes, 1);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    struct dsdn_reader *r = reader_new(&o);
    struct seen whole = {.blobs = 0};
    while (!liar_at) { /* the height with a blob over several rows */
        struct dsdn_da_height h;
        enum dsdn_da_answer answer;
        assert_int_equal(dsdn_reader_next(r, 60000, &h, &answer, NULL), 0);
        add(&whole, &h);
        if (h.blob_cnt && h.blobs[0].len == 40000) liar_at = h.height;
    }
    read_to(r, HEIGHTS, &whole);
    dsdn_reader_free(r);
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        char fault[256], height[32];
        enum dsdn_da_answer answer;
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct seen s = {.blobs = 0};
        bool fork = strstr(lies[i].fault, "fork") != NULL;
        snprintf(fault, sizeof fault, lies[i].fault, (int)liar_at, fork ? 1000 : (int)liar_at);
        snprintf(height, sizeof height, "height %d:", (int)liar_at);
        assert_true(devnet_fault(&d, fault) > 0);
        o.endpoint_cnt = 1;
        o.ahead = fork ? 1 : 16;
        r = reader_new(&o);
        read_to(r, liar_at - 1, &s);
        int rc = trouble(r, &answer, &error);
        print_message("%s: %s\n", dsdn_da_answer_name(answer), error.message);
        assert_int_equal(answer, lies[i].answer);
        if (lies[i].code) assert_int_equal(rc, lies[i].code);
        assert_true(rc && rc != DSDN_E_AGAIN);
        assert_non_null(strstr(error.message, height));
        if (lies[i].words) assert_non_null(strstr(error.message, lies[i].words));
        assert_non_null(strstr(error.message, d.url));
        /* nothing is skipped: the truth, once it is told, goes on here */
        devnet_clear(&d);
        let_come(r, &s);
        read_to(r, HEIGHTS, &s);
        assert_memory_equal(s.digest, whole.digest, 32);
        dsdn_reader_free(r);
        /* and a second node is asked without a word */
        assert_true(devnet_fault(&d, fault) > 0);
        o.endpoint_cnt = 2;
        struct seen two = {.blobs = 0};
        r = reader_new(&o);
        read_to(r, HEIGHTS, &two);
        assert_memory_equal(two.digest, whole.digest, 32);
        assert_int_equal(two.troubles, 0);
        dsdn_reader_free(r);
        devnet_clear(&d);
    }
    devnet_stop(&d);
    devnet_stop(&honest);
}

/* The false header is the one that those below it were to be verified by: they come all the same, and it is
 * complained about in its turn. */
static void test_lie_at_the_top(void **state)
{
    struct devnet d;
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    for (o.to = 3; o.to <= 7; o.to++) { /* so few that each header is asked for alone */
        char fault[128], words[64];
        struct seen s = {.blobs = 0};
        int rc = DSDN_E_AGAIN, top = (int)o.to;
        snprintf(fault, sizeof fault, "{\"kind\":\"forged_header\",\"text\":\"hash\",\"from\":%d,\"to\":%d}",
                 top, top);
        snprintf(words, sizeof words, "height %d: the commit is for another header", top);
        assert_true(devnet_fault(&d, fault) > 0);
        struct dsdn_reader *r = reader_new(&o);
        read_to(r, o.to - 1, &s);
        while (rc == DSDN_E_AGAIN) rc = trouble(r, &answer, &error);
        assert_int_equal(answer, DSDN_DA_BAD_HEADER);
        assert_non_null(strstr(error.message, words));
        dsdn_reader_free(r);
        devnet_clear(&d);
    }
    devnet_stop(&d);
}

/* A node that has pruned a height says where it begins, which has to be above. */
static void test_pruned(void **state)
{
    struct devnet d;
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 5);
    for (int tail = 5; tail <= 6; tail++) {
        char fault[128];
        snprintf(
            fault, sizeof fault,
            "{\"kind\":\"error\",\"text\":\"requested header (5) is below Tail (%d)\",\"from\":5,\"to\":5}",
            tail);
        assert_true(devnet_fault(&d, fault) > 0);
        struct dsdn_reader *r = reader_new(&o);
        assert_int_equal(trouble(r, &answer, &error), DSDN_E_INCOMPLETE);
        assert_int_equal(answer, DSDN_DA_PRUNED);
        assert_non_null(strstr(error.message,
                               tail == 5 ? "height 5: the node contradicts itself"
                                         : "height 5: pruned, the node's oldest block is 6"));
        dsdn_reader_free(r);
        devnet_clear(&d);
    }
    /* The pinned header is needed before the next one, though that is the first to be refused. */
    o.pin_height = 4;
    header_hash(&d, 4, o.pin_hash);
    assert_true(devnet_fault(&d, "{\"kind\":\"latency\",\"value\":300,\"from\":4,\"to\":4}") > 0);
    assert_true(
        devnet_fault(&d, "{\"kind\":\"error\",\"text\":\"header is below Tail (9)\",\"from\":4,\"to\":8}") >
        0);
    struct dsdn_reader *r = reader_new(&o);
    while (trouble(r, &answer, &error) == DSDN_E_AGAIN) continue;
    assert_non_null(strstr(error.message, "height 4: pruned"));
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* False headers where the chain is known: on the way down from a pin, and when heights are read again. */
static void test_lies_below(void **state)
{
    struct devnet d;
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    struct seen s = {.blobs = 0}, again = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 5);
    o.pin_height = 50;
    header_hash(&d, 50, o.pin_hash);
    assert_true(devnet_fault(&d, "{\"kind\":\"fork\",\"text\":\"forger\",\"from\":20,\"to\":30}") > 0);
    struct dsdn_reader *r = reader_new(&o);
    int rc = DSDN_E_AGAIN;
    for (int i = 0; i < 10 && rc == DSDN_E_AGAIN; i++) rc = trouble(r, &answer, &error);
    assert_int_equal(rc, DSDN_E_CHAIN);
    assert_int_equal(answer, DSDN_DA_BAD_HEADER);
    assert_non_null(strstr(error.message, "height 30:"));
    devnet_clear(&d);
    for (int i = 0; i < 20; i++) { /* what had come ahead is refused in its turn */
        struct dsdn_da_height h;
        rc = dsdn_reader_next(r, 3000, &h, &answer, &error);
        if (rc && rc != DSDN_E_AGAIN) assert_int_equal(rc, DSDN_E_CHAIN);
        if (rc) continue;
        assert_int_equal(h.height, 5);
        break;
    }
    assert_int_equal(rc, 0);
    read_to(r, 30, &s);
    assert_true(devnet_fault(&d, "{\"kind\":\"forged_header\",\"text\":\"hash\",\"from\":9,\"to\":9}") > 0);
    assert_int_equal(dsdn_reader_seek(r, 7, NULL), 0);
    read_to(r, 8, &again);
    for (rc = DSDN_E_AGAIN; rc == DSDN_E_AGAIN;) rc = trouble(r, &answer, &error);
    assert_int_equal(rc, DSDN_E_CHAIN);
    assert_int_equal(answer, DSDN_DA_BAD_HEADER);
    assert_non_null(strstr(error.message, "height 9: the header is not on the trusted chain"));
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* A fork that the same validators signed: only a witness can tell. */
static void test_witness(void **state)
{
    struct devnet d, honest;
    enum dsdn_da_answer answer;
    struct dsdn_error error;
    struct seen s = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    start_chain(&honest, 0);
    struct dsdn_endpoint_options nodes[2] = {node_at(&d), node_at(&honest)};
    struct dsdn_reader_options o = options_for(nodes, 1);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    o.witnesses = nodes + 1;
    o.witness_cnt = 1;
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, HEIGHTS, &s); /* they agree */
    dsdn_reader_free(r);
    assert_true(devnet_fault(&honest, "{\"kind\":\"fork\",\"from\":40,\"to\":100000}") > 0);
    struct seen t = {.blobs = 0};
    r = reader_new(&o);
    for (;;) {
        struct dsdn_da_height h;
        int rc = dsdn_reader_next(r, 5000, &h, &answer, &error);
        if (rc == DSDN_E_AGAIN) continue;
        if (rc) break;
        assert_true(h.height < 40);
        add(&t, &h);
    }
    assert_int_equal(answer, DSDN_DA_DISAGREE);
    assert_int_equal(error.code, DSDN_E_EQUIVOCATION);
    assert_non_null(strstr(error.message, d.url));
    assert_non_null(strstr(error.message, honest.url));
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_EQUIVOCATION); /* it stays so */
    assert_int_equal(dsdn_reader_seek(r, dsdn_reader_wanted(r), NULL), 0);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_EQUIVOCATION);
    dsdn_reader_free(r);
    /* a witness that is behind is compared at its own head */
    for (int fork = 0; fork < 2; fork++) {
        devnet_clear(&honest);
        assert_true(devnet_fault(&honest, "{\"kind\":\"stale_head\",\"value\":3}") > 0);
        if (fork) assert_true(devnet_fault(&honest, "{\"kind\":\"fork\",\"from\":40,\"to\":100000}") > 0);
        o.from = HEIGHTS - 20;
        r = reader_new(&o);
        int rc;
        do {
            struct dsdn_da_height h;
            rc = dsdn_reader_next(r, 5000, &h, &answer, &error);
            /* before the first height, nothing more to come is only a slow machine */
        } while (rc == DSDN_E_AGAIN ? answer != DSDN_DA_FUTURE || dsdn_reader_wanted(r) == o.from : !rc);
        assert_int_equal(rc, fork ? DSDN_E_EQUIVOCATION : DSDN_E_AGAIN);
        dsdn_reader_free(r);
    }
    o.from = 1;
    devnet_stop(&honest); /* a witness that is silent does not hold things up for good */
    struct seen u = {.blobs = 0};
    r = reader_new(&o);
    read_to(r, HEIGHTS, &u);
    assert_memory_equal(u.digest, s.digest, 32);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* Headers that were verified on the way to a false one are shown to the witnesses like all others. */
static void test_witness_below_a_lie(void **state)
{
    struct devnet d, witness;
    (void)state;
    start_chain(&d, 1);
    start_chain(&witness, 1);
    struct dsdn_endpoint_options nodes[2] = {node_at(&d), node_at(&witness)};
    struct dsdn_reader_options o = options_for(nodes, 2);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    o.witnesses = nodes + 1;
    o.witness_cnt = 1;
    o.to = 8;
    assert_true(devnet_fault(&witness, "{\"kind\":\"fork\",\"from\":2,\"to\":100000}") > 0);
    assert_true(devnet_fault(&d, "{\"kind\":\"fork\",\"text\":\"forger\",\"from\":8,\"to\":8}") > 0);
    struct dsdn_reader *r = reader_new(&o);
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    int rc = DSDN_E_AGAIN;
    while (rc == DSDN_E_AGAIN) rc = trouble(r, &answer, &error);
    assert_int_equal(rc, DSDN_E_EQUIVOCATION);
    dsdn_reader_free(r);
    devnet_stop(&d);
    devnet_stop(&witness);
}

/* ---- trust ---------------------------------------------------------------------------------------- */

static uint64_t fixed_clock(void *self)
{
    return *(uint64_t *)self;
}

static void test_trust(void **state)
{
    struct devnet d;
    enum dsdn_da_answer answer;
    struct dsdn_error error;
    struct seen s = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    /* another header than the pinned one */
    o.pin_height = 5;
    struct dsdn_reader *r = reader_new(&o);
    assert_true(trouble(r, &answer, &error) != 0);
    assert_int_equal(answer, DSDN_DA_BAD_HEADER);
    assert_int_equal(error.code, DSDN_E_CHAIN);
    assert_non_null(strstr(error.message, "height 5:"));
    dsdn_reader_free(r);
    /* another chain */
    header_hash(&d, 5, o.pin_hash);
    o.chain_id = "celestia";
    r = reader_new(&o);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_WRONG_GENESIS);
    dsdn_reader_free(r);
    /* a pin that is too old leads nowhere upwards */
    uint64_t later = ((uint64_t)time(NULL) + 30 * 86400) * 1000;
    o.chain_id = NULL;
    o.from = 3;
    o.clock_ms = fixed_clock;
    o.self = &later;
    r = reader_new(&o);
    read_to(r, 5, &s); /* but downwards it does not age */
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_UNVERIFIED);
    assert_int_equal(answer, DSDN_DA_BAD_HEADER);
    dsdn_reader_free(r);
    /* a clock that is slow shows nothing about the chain, and is named */
    later = ((uint64_t)time(NULL) - 30 * 86400) * 1000;
    r = reader_new(&o);
    assert_int_equal(dsdn_reader_seek(r, 6, &error), 0);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "this machine's clock shows"));
    dsdn_reader_free(r);
    /* above the head */
    o.clock_ms = NULL;
    o.from = 10000;
    r = reader_new(&o);
    for (int i = 0; i < 20 && !dsdn_reader_head(r).height; i++) {
        struct dsdn_da_height h;
        assert_int_equal(dsdn_reader_next(r, 3000, &h, &answer, &error), DSDN_E_AGAIN);
    }
    assert_int_equal(answer, DSDN_DA_FUTURE);
    assert_true(dsdn_reader_head(r).height >= HEIGHTS);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* What a run verified is where the next one begins; a torn end of the file is dropped. */
static void test_state(void **state)
{
    struct path directory = scratch_make(), path = sub(&directory, "headers");
    struct devnet d;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct seen whole = {.blobs = 0}, parts = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, HEIGHTS, &whole);
    dsdn_reader_free(r);
    o.state_dir = directory.text;
    for (uint64_t last = 10; last <= HEIGHTS; last += 10) {
        struct dsdn_reader_options own = o;
        own.from = last - 9;
        if (last == 20) own.pin_height = 0;
        r = reader_new(&own);
        struct dsdn_reader_anchor anchor = dsdn_reader_anchor(r);
        assert_int_equal(anchor.source, last == 20 ? DSDN_ANCHOR_PRIOR : DSDN_ANCHOR_PINNED);
        assert_int_equal(anchor.height, last == 10 ? 1 : last == 40 ? 29 : last - 10);
        read_to(r, last, &parts);
        dsdn_reader_free(r);
        struct stat about;
        assert_int_equal(stat(path.text, &about), 0);
        assert_int_equal(about.st_size, 64 + 48 * (off_t)(last < 40 ? last : last - 1)); /* 30 was cut off */
        if (last == 30) assert_int_equal(truncate(path.text, about.st_size - 5), 0);
    }
    assert_memory_equal(parts.digest, whole.digest, 32);
    /* a changed byte of a record, and all behind it, is not believed */
    int fd = open(path.text, O_RDWR);
    uint8_t byte = 0;
    off_t at = 64 + 48 * 24 + 8 + 5; /* in the hash of height 25 */
    assert_true(fd >= 0 && pread(fd, &byte, 1, at) == 1);
    byte ^= 1;
    assert_true(pwrite(fd, &byte, 1, at) == 1);
    close(fd);
    r = reader_new(&o);
    assert_int_equal(dsdn_reader_anchor(r).height, 24);
    dsdn_reader_free(r);
    /* a pin that the state contradicts; another chain; no such file at all */
    struct dsdn_reader_options bad = o;
    bad.pin_hash[0] ^= 1;
    assert_int_equal(dsdn_reader_new(&bad, &r, &error), DSDN_E_CHAIN);
    bad = o;
    bad.chain_id = "mocha-4";
    assert_int_equal(dsdn_reader_new(&bad, &r, &error), DSDN_E_WRONG_GENESIS);
    FILE *file = fopen(path.text, "r+");
    assert_non_null(file);
    fputs("XXXX", file);
    fclose(file);
    assert_int_equal(dsdn_reader_new(&o, &r, &error), DSDN_E_FORMAT);
    scratch_remove(&directory);
    devnet_stop(&d);
}

/* A disk that is full when the first header is to be remembered costs that one, and not the file. */
static void test_full_disk(void **state)
{
    struct path directory = scratch_make();
    const struct dsdn_chain_options o = {.chain_id = "devnet-1", .state_dir = directory.text};
    struct dsdn_chain *chain;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct rlimit before, none;
    uint8_t hash[32] = {1}, known[32];
    (void)state;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    none = (struct rlimit){0, before.rlim_max};
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(dsdn_chain_open(&o, &chain, &error), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &none), 0);
    int rc = dsdn_chain_learn(chain, 5, hash, &error);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_not_equal(rc, 0);
    assert_int_equal(dsdn_chain_learn(chain, 6, hash, &error), 0);
    dsdn_chain_close(chain);
    if (dsdn_chain_open(&o, &chain, &error)) fail_msg("%s", error.message);
    assert_true(dsdn_chain_hash(chain, 6, known));
    assert_memory_equal(known, hash, 32);
    dsdn_chain_close(chain);
    scratch_remove(&directory);
}

/* The node comes back with a chain that was begun anew, below the known head, while a height of the old one
 * is wanted, its last or one far from it: that it is still to come is not the last word. */
static void test_begun_anew(void **state)
{
    struct devnet d;
    struct seen s = {.blobs = 0};
    enum dsdn_da_answer answer = DSDN_DA_FUTURE;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, HEIGHTS, &s);
    devnet_stop(&d);
    d.options.first_blocks = 1;
    assert_int_equal(devnet_again(&d), 0);
    for (uint64_t wanted = HEIGHTS; wanted > 50; wanted -= 40) {
        assert_int_equal(dsdn_reader_seek(r, wanted, NULL), 0);
        error = (struct dsdn_error)DSDN_ERROR_INIT;
        for (int i = 0; i < 1000 && !strstr(error.message, "was the chain reset"); i++) trouble(r, &answer, &error);
        assert_non_null(strstr(error.message, "was the chain reset"));
        assert_int_equal(answer, DSDN_DA_UNAVAILABLE);
        assert_int_equal(error.code, DSDN_E_INCOMPLETE);
    }
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* The chain is reset after the header of a height has arrived, but before its data has. */
static void test_reset_before_data(void **state)
{
    struct devnet d;
    struct seen s = {.blobs = 0};
    enum dsdn_da_answer answer;
    struct dsdn_error error;
    (void)state;
    start_chain(&d, 0);
    assert_true(devnet_fault(&d, "{\"kind\":\"status\",\"value\":401,\"method\":\"share.*\",\"from\":4}") > 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 3, &s);
    assert_int_not_equal(trouble(r, &answer, &error), 0);
    assert_int_equal(answer, DSDN_DA_UNAUTHORISED);
    devnet_stop(&d);
    d.options.first_blocks = 1;
    assert_int_equal(devnet_again(&d), 0);
    for (int i = 0; i < 1000 && !strstr(error.message, "was the chain reset"); i++) trouble(r, &answer, &error);
    assert_non_null(strstr(error.message, "was the chain reset"));
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* A seek discards the headers that were verified ahead, and the node may then send other ones. */
static void test_fork_after_a_seek(void **state)
{
    struct devnet d;
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    struct seen s = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.pin_height = 1;
    header_hash(&d, 1, o.pin_hash);
    struct dsdn_reader *r = reader_new(&o);
    while (dsdn_chain_top(r->chain) < r->next && r->next < HEIGHTS) read_to(r, r->next, &s);
    assert_true(devnet_fault(&d, "{\"kind\":\"fork\",\"text\":\"forger\",\"from\":2,\"to\":100000}") > 0);
    assert_int_equal(dsdn_reader_seek(r, r->next, NULL), 0);
    assert_int_not_equal(trouble(r, &answer, &error), 0);
    assert_int_equal(answer, DSDN_DA_BAD_HEADER);

    devnet_clear(&d);
    assert_int_equal(dsdn_reader_seek(r, r->next, NULL), 0);
    read_to(r, 30, &s);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lies),
        cmocka_unit_test(test_lies_below),
        cmocka_unit_test(test_pruned),
        cmocka_unit_test(test_witness),
        cmocka_unit_test(test_trust),
        cmocka_unit_test(test_full_disk),
        cmocka_unit_test(test_begun_anew),
        cmocka_unit_test(test_state),
        cmocka_unit_test(test_lie_at_the_top),
        cmocka_unit_test(test_witness_below_a_lie),
        cmocka_unit_test(test_fork_after_a_seek),
        cmocka_unit_test(test_reset_before_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
