/* link: --wrap=dsdn_verify --wrap=dsdn_prepare */
/* The pool as a queue: every answer, every batch and every count of random runs against a plain list that
 * reads pool.h aloud, and each bound to the byte.  Bundles are of any author and length here, so neither
 * signatures nor the types of events are looked at (test_publish_pool does). */
#include "tests/support/io_calls.h"
#include "tests/support/publish_util.h"

#include "sinks/publish/journal.h"
#include "sinks/publish/pool_entries.h"

enum { KIB = 1024, MIB = 1024 * KIB, LEAST = 200, AUTHORS = 700, ITEMS = 1000, NONCES = 128 };

bool __wrap_dsdn_verify(struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t message[32],
                        const uint8_t signature[64]);
bool __wrap_dsdn_verify(struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t message[32],
                        const uint8_t signature[64])
{
    return (void)cache, (void)key, (void)message, (void)signature, true;
}

static uint64_t since; /* protocol version that the events of a bundle need */

__typeof__(dsdn_prepare) __real_dsdn_prepare, __wrap_dsdn_prepare;
int __wrap_dsdn_prepare(struct dsdn_prepared *p, const struct dsdn_catalogue *catalogue, uint64_t seed,
                        const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    int rc = __real_dsdn_prepare(p, catalogue, seed, bytes, len, error);
    p->unknown_type = false;
    p->since = since;
    return rc;
}

struct item {
    uint32_t author;
    uint64_t nonce, until;
    uint32_t events, len;
    uint64_t taken; /* 0: it waits */
};

static struct log network;
static struct dsdn_state *state_now;
static struct dsdn_catalogue catalogue;
static struct dsdn_pool_options options;
static struct dsdn_pool *pool;
static struct path file;
static uint64_t now_ms;

static const uint8_t *key(uint32_t author)
{
    static uint8_t keys[AUTHORS][32];
    dsdn_store32(keys[author] + author % 8 * 4, author + 1);
    return keys[author];
}

static bool answers(const struct dsdn_state *s, const uint8_t author[32])
{
    return (void)s, dsdn_equal32(author, key(1));
}

static void start(void)
{
    struct dsdn_pool_report report;
    dsdn_pool_close(pool);
    must(dsdn_pool_open(&options, &pool, &report, test_error()));
}

static int begin(void **state)
{
    (void)state;
    network_open(&network);
    state_now = dsdn_engine_state_for_restore(network.engine);
    catalogue = dsdn_catalogue;
    catalogue.answers = answers;
    calls.dir = scratch_make();
    file = sub(&calls.dir, "pool");
    options = (struct dsdn_pool_options){
        .io = &calls_io, .path = file.text, .catalogue = &catalogue, .genesis = network.genesis.hash};
    now_ms = 1000000;
    since = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    dsdn_pool_close(pool);
    pool = NULL;
    log_close(&network);
    scratch_remove(&calls.dir);
    return calls.open;
}

/* The same item makes the same bytes. */
static struct dsdn_view bundle_of(struct item item)
{
    static uint8_t bytes[2 * MIB];
    uint8_t *at = bytes + DSDN_BUNDLE_LEN;
    memset(bytes, 0, item.len);
    bytes[0] = DSDN_BUNDLE_POOL;
    bytes[1] = 1;
    memcpy(bytes + 2, key(item.author), 32);
    dsdn_store64(bytes + 34, item.nonce);
    dsdn_store64(bytes + 42, item.until);
    bytes[50] = (uint8_t)item.events;
    dsdn_store32(bytes + 52, item.len - DSDN_BUNDLE_LEN);
    for (uint32_t left = item.events; left; left--) { /* frames of a type that nobody knows */
        uint32_t len = (uint32_t)(bytes + item.len - at) / left, digits = len < 128 ? 1 : 3;
        uint32_t payload = len - 3 - digits;
        memcpy(at, "\xff\x1f\x01", 3);
        for (uint32_t i = 0; i < digits; i++)
            at[3 + i] = (uint8_t)((payload >> 7 * i & 0x7f) | (i + 1 < digits ? 0x80 : 0));
        at += len;
    }
    return (struct dsdn_view){bytes, item.len};
}

static enum dsdn_pool_answer offer(struct item item)
{
    struct dsdn_view bundle = bundle_of(item);
    uint8_t id[32];
    size_t used;
    return dsdn_pool_offer(pool, network.engine, now_ms, bundle.bytes, bundle.len, &used, id, NULL);
}

static enum dsdn_pool_answer offer_long(uint32_t author, uint64_t nonce, uint32_t len)
{
    return offer((struct item){.author = author, .nonce = nonce, .events = 1 + len / 60000, .len = len});
}

#define keep(author, nonce, len) assert_int_equal(offer_long(author, nonce, len), DSDN_POOL_ACCEPTED)

static struct dsdn_pool_stats stats_of(void)
{
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(pool, &stats);
    return stats;
}

static uint32_t fill_more(size_t bytes_max, uint32_t events_max)
{
    struct dsdn_pool_filled filled;
    must(dsdn_pool_fill(pool, network.engine, now_ms, bytes_max, events_max, network.builder, &filled,
                        test_error()));
    return filled.bundles;
}

static uint32_t fill(size_t bytes_max, uint32_t events_max)
{
    dsdn_batch_builder_reset(network.builder);
    return fill_more(bytes_max, events_max);
}

/* What the log says of an author's nonces. */
static void log_has(uint32_t author, uint64_t highest, uint64_t window)
{
    uint32_t row = dsdn_sys_nonce_find(state_now, key(author));
    if (row == DSDN_NO_ROW) {
        must(dsdn_table_reserve(&state_now->tables[dsdn_sys_TABLE_nonce], 1, test_error()));
        row = dsdn_sys_nonce_insert(state_now, key(author));
    }
    dsdn_sys_nonce_edit(state_now, row)->highest = highest;
    dsdn_sys_nonce_edit(state_now, row)->window = window;
    dsdn_state_settle(state_now);
}

/* ---- the plain list ---- */

static struct {
    struct item items[ITEMS]; /* by arrival */
    uint32_t cnt;
    uint64_t debt_ms[AUTHORS];
    uint64_t used[AUTHORS][NONCES]; /* batches that the log had once the nonce was used; 0: it is not */
    uint64_t next, settled;
    struct dsdn_pool_stats stats; /* but for what follows from the items */
} plain;

static uint64_t highest_of(uint32_t author)
{
    uint64_t nonce = NONCES - 1;
    while (nonce && !plain.used[author][nonce]) nonce--;
    return nonce;
}

static bool is_used(const struct item *item)
{
    return plain.used[item->author][item->nonce] || item->nonce + 64 <= highest_of(item->author);
}

static void tell_log(uint32_t author)
{
    uint64_t highest = highest_of(author), window = 0;
    for (uint64_t i = 0; i < 64 && i < highest; i++)
        window |= (uint64_t)(plain.used[author][highest - i] != 0) << i;
    log_has(author, highest, window);
}

static bool is_over(const struct item *item)
{
    return item->until && item->until < now_ms;
}

static bool rests(uint32_t author)
{
    return plain.debt_ms[author] > now_ms + 64 * 4000;
}

static void drop(struct item *item)
{
    memmove(item, item + 1, (size_t)(plain.items + --plain.cnt - item) * sizeof *item);
}

#define EACH(one) for (struct item *one = plain.items; one < plain.items + plain.cnt; one++)

static struct item *find(uint32_t author, uint64_t nonce)
{
    EACH(item) if (item->author == author && item->nonce == nonce) return item;
    return NULL;
}

static size_t all_bytes(void)
{
    size_t bytes = 0;
    EACH(item) bytes += item->len;
    return bytes;
}

static enum dsdn_pool_answer plain_offer(struct item new)
{
    struct item *same = find(new.author, new.nonce);
    size_t cnt = 1, bytes = new.len;
    if (same && (same->taken || !is_over(same)))
        return same->len == new.len && same->events == new.events && same->until == new.until
                   ? DSDN_POOL_KNOWN
                   : DSDN_POOL_NONCE_TAKEN;
    if (same) drop(same), plain.stats.expired++;
    if (is_over(&new)) return DSDN_POOL_EXPIRED;
    if (is_used(&new)) return DSDN_POOL_NONCE_USED;
    EACH(item) if (item->author == new.author) cnt++, bytes += item->len;
    if (cnt > options.author_bundles_max || bytes > options.author_bytes_max) return DSDN_POOL_AUTHOR_FULL;
    if (plain.cnt == options.bundles_max || all_bytes() + new.len > options.bytes_max)
        return DSDN_POOL_POOL_FULL;
    if (calls.fail_on) return DSDN_POOL_UNAVAILABLE;
    plain.items[plain.cnt++] = new;
    return DSDN_POOL_ACCEPTED;
}

/* Each waiting bundle is a turn of its author, who sends his lowest nonce.  `made`: the batch comes into the
 * log. */
static void both_fill(size_t bytes_max, uint32_t events_max, bool made)
{
    static struct item picked[ITEMS], spent[ITEMS];
    static uint64_t sent[AUTHORS];
    uint32_t picked_cnt = 0, spent_cnt = 0, events = 0;
    size_t bytes = 0;
    memset(sent, 0, sizeof sent);
    plain.stats.held_bytes = plain.stats.held_events = 0;
    EACH(turn)
    {
        const struct item *lowest = NULL;
        if (turn->taken) continue;
        EACH(item)
        if (item->author == turn->author && !item->taken && item->nonce > sent[item->author] &&
            (!lowest || item->nonce < lowest->nonce))
            lowest = item;
        sent[turn->author] = lowest->nonce;
        if (is_used(lowest) || is_over(lowest)) {
            spent[spent_cnt++] = *lowest;
        } else if (rests(turn->author)) {
            plain.stats.held_bytes += lowest->len;
            plain.stats.held_events += lowest->events;
        } else {
            bytes += lowest->len;
            events += lowest->events;
            if (picked_cnt && (bytes > bytes_max || events > events_max)) break;
            picked[picked_cnt++] = *lowest;
        }
    }
    assert_int_equal(fill(bytes_max, events_max), picked_cnt);
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    must(dsdn_batch_builder_finish(network.builder, &header, NULL, &batch, test_error()));
    const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN;
    for (uint32_t i = 0; i < picked_cnt; at += picked[i++].len)
        assert_memory_equal(at, bundle_of(picked[i]).bytes, picked[i].len);
    for (uint32_t i = 0; i < spent_cnt; i++) {
        struct item *item = find(spent[i].author, spent[i].nonce);
        item->taken = plain.next;
        if (is_over(item)) drop(item), plain.stats.expired++;
    }
    if (!made) return;
    dsdn_pool_took(pool, ++plain.next);
    for (uint32_t i = 0; i < picked_cnt; i++) {
        find(picked[i].author, picked[i].nonce)->taken = plain.next;
        plain.used[picked[i].author][picked[i].nonce] = plain.next;
        tell_log(picked[i].author);
    }
}

static void both_refuse(uint32_t author, size_t kib)
{
    dsdn_pool_refused(pool, network.engine, key(author), kib * KIB, now_ms);
    if (plain.debt_ms[author] < now_ms) plain.debt_ms[author] = now_ms;
    plain.debt_ms[author] += kib * (author == 1 ? 250 : 4000);
    for (uint64_t nonce = NONCES; nonce && rests(author) && all_bytes() > options.bytes_max / 2; nonce--) {
        struct item *item = find(author, nonce);
        if (item && !item->taken) drop(item);
    }
}

static void both_roll_back(uint32_t authors, uint64_t next)
{
    dsdn_pool_rolled_back(pool, plain.next = next);
    EACH(item) if (item->taken > next) item->taken = 0;
    for (uint32_t author = 0; author < authors; author++)
        for (uint64_t nonce = 1; nonce < NONCES; nonce++)
            if (plain.used[author][nonce] > next) plain.used[author][nonce] = 0, tell_log(author);
}

static void both_settle(uint64_t next)
{
    must(dsdn_pool_settled(pool, plain.settled = next, test_error()));
    for (uint32_t i = plain.cnt; i--;)
        if (plain.items[i].taken && plain.items[i].taken <= next)
            drop(plain.items + i), plain.stats.settled++;
}

static void compare(const struct item *asked)
{
    struct dsdn_pool_stats is = stats_of(), should = plain.stats;
    struct dsdn_view bundle;
    EACH(item)
    {
        *(item->taken ? &should.taken : &should.waiting) += 1;
        *(item->taken ? &should.taken_bytes : &should.waiting_bytes) += item->len;
        if (!item->taken) should.waiting_events += item->events;
    }
#define SAME(member) assert_int_equal(is.member, should.member)
    SAME(waiting), SAME(taken), SAME(waiting_bytes), SAME(taken_bytes), SAME(waiting_events);
    SAME(held_bytes), SAME(held_events), SAME(expired), SAME(settled);
    assert_memory_equal(is.answers, should.answers, sizeof is.answers);
    const struct item *item = find(asked->author, asked->nonce);
    bool there = item && (item->taken || !is_over(item));
    assert_int_equal(dsdn_pool_find(pool, key(asked->author), asked->nonce, now_ms, &bundle), there);
    if (there) assert_int_equal(bundle.len, item->len);
    if (there) assert_memory_equal(bundle.bytes, bundle_of(*item).bytes, item->len);
}

/* Of `ways` things that can happen, all but eight are offers. */
static void run(uint64_t seed, uint32_t authors, uint32_t rounds, uint32_t ways, uint32_t most)
{
#define BELOW(n) (uint32_t)(test_random(&seed) % (n))
    memset(&plain, 0, sizeof plain);
    plain.next = plain.settled = 1;
    unlink(file.text);
    start();
    for (uint32_t author = 0; author < authors; author++) tell_log(author);
    for (uint32_t round = 0; round < rounds; round++) {
        struct item item = {.author = BELOW(authors)};
        item.nonce =
            1 + (BELOW(30) ? highest_of(item.author) + NONCES - 4 + BELOW(12) : BELOW(80)) % (NONCES - 1);
        item.until = BELOW(4) ? 0 : now_ms - 1000 + 1000 * (uint64_t)BELOW(6);
        item.events = 1 + BELOW(2);
        item.len = LEAST + BELOW(3);
        uint32_t way = BELOW(ways), many = 1 + BELOW(most);
        dsdn_sys_head_edit(state_now, 0)->sequence = plain.next;
        dsdn_state_settle(state_now);
        calls_begin(0);
        if (way < 2) {
            both_fill(many * LEAST + BELOW(4), 1 + BELOW(2 * most), BELOW(4));
        } else if (way == 2) {
            both_settle(plain.settled + BELOW(plain.next - plain.settled + 1));
        } else if (way == 3) {
            both_roll_back(authors, plain.settled + BELOW(plain.next - plain.settled + 1));
        } else if (way == 4) { /* another publisher had the same nonce */
            if (!is_used(&item)) plain.used[item.author][item.nonce] = ++plain.next, tell_log(item.author);
        } else if (way == 5) {
            if (plain.cnt) both_refuse(plain.items[BELOW(plain.cnt)].author, BELOW(8) ? 1 : 64 + BELOW(2));
        } else if (way < 8) {
            now_ms += 1000 * (uint64_t)(BELOW(12) ? BELOW(3) : 200);
        } else {
            if (!BELOW(20)) calls.fail_on = "write pool";
            enum dsdn_pool_answer answer = plain_offer(item);
            assert_int_equal(offer(item), answer);
            plain.stats.answers[answer]++;
        }
        compare(&item);
    }
}

static void few_authors(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 24; seed += test_stride()) {
        bool by_bytes = seed % 2;
        options.bundles_max = by_bytes ? 100 : 12;
        options.author_bundles_max = by_bytes ? 100 : 5;
        options.bytes_max = by_bytes ? 12 * (LEAST + 1) : 20 * LEAST;
        options.author_bytes_max = by_bytes ? 5 * (LEAST + 1) : MIB;
        run(seed * 0x9e3779b97f4a7c15, 4, 600, 20, 4);
    }
}

/* More bundles and authors than the tables begin with. */
static void many_authors(void **state)
{
    (void)state;
    options.bundles_max = options.author_bundles_max = ITEMS;
    options.bytes_max = options.author_bytes_max = MIB;
    run(0x5eed5eed, AUTHORS, 2000, 150, 100);
    assert_true(plain.cnt > 512);
    EACH(item) compare(item);
}

/* ---- bounds ---- */

static void nonces(void **state)
{
    (void)state;
    start();
    log_has(0, 100, 1);
    assert_int_equal(offer_long(0, 100 - 64, LEAST), DSDN_POOL_NONCE_USED);
    assert_int_equal(offer_long(0, 100 - 65, LEAST), DSDN_POOL_NONCE_USED);
    assert_int_equal(offer_long(0, 100 + 65537, LEAST), DSDN_POOL_NONCE_FAR);
    keep(0, 100 - 63, LEAST);
    keep(0, 100 + 65536, LEAST);
    assert_int_equal(fill(MIB, 10), 2);
    log_has(0, 99, 1); /* rolled back */
    assert_int_equal(fill(MIB, 10), 1);
    assert_int_equal(stats_of().waiting, 2);
    since = dsdn_head(state_now)->version + 1;
    assert_int_equal(offer_long(1, 1, LEAST), DSDN_POOL_TYPE_DISABLED);
    since--;
    keep(1, 1, LEAST);
}

static void room_of_a_batch(void **state)
{
    enum { ROOM = 1572864 - DSDN_BATCH_FIXED_LEN };
    (void)state;
    start();
    assert_int_equal(offer_long(0, 1, ROOM + 1), DSDN_POOL_TOO_LARGE);
    keep(0, 1, ROOM);
    assert_int_equal(fill(SIZE_MAX, 100), 1);
    dsdn_pool_took(pool, 1);
    for (uint32_t more = 0; more < 2; more++) {
        keep(1 + 2 * more, 1, ROOM - LEAST + more);
        keep(2 + 2 * more, 1, LEAST);
        assert_int_equal(fill(SIZE_MAX, 100), 2 - more);
        dsdn_pool_took(pool, 1);
    }
    /* Even a first one has to fit behind what the batch must begin with. */
    for (uint32_t more = 0; more < 2; more++) {
        struct dsdn_view direct =
            bundle_of((struct item){.nonce = 1, .events = 30, .len = ROOM - LEAST + more});
        dsdn_batch_builder_reset(network.builder);
        must(dsdn_batch_builder_bundle(network.builder, direct.bytes, direct.len, test_error()));
        assert_int_equal(fill_more(1, 1), 1 - more);
    }
}

static void strangers(void **state)
{
    (void)state;
    start();
    for (uint32_t more = 0; more < 2; more++) {
        keep(more, 1, 64 * KIB - LEAST);
        keep(more, 2, LEAST + more);
        for (int again = 0; again < 2; again++) assert_int_equal(fill(MIB, 100), 2 - more);
        dsdn_pool_took(pool, 1);
    }
}

static void who_rests(void **state)
{
    (void)state;
    options.author_bytes_max = MIB + LEAST + 1;
    start();
    assert_int_equal(offer_long(0, 1, MIB + LEAST + 2), DSDN_POOL_AUTHOR_FULL);
    keep(2, 1, MIB + LEAST + 1);
    dsdn_pool_refused(pool, network.engine, key(0), MIB, now_ms); /* nothing of him is here */
    keep(0, 1, MIB - LEAST);
    catalogue.answers = NULL; /* everybody does */
    dsdn_pool_refused(pool, network.engine, key(0), 16 * 65 * KIB, now_ms);
    assert_int_equal(offer_long(0, 2, LEAST + 1), DSDN_POOL_AUTHOR_FULL);
    keep(0, 2, LEAST);
    now_ms += 3999;
    assert_int_equal(offer_long(0, 3, LEAST), DSDN_POOL_AUTHOR_FULL);
    now_ms++;
    keep(0, 3, LEAST);
}

/* An author above the rate limit waits for as long as the excess takes, and nobody else does. */
static void rate_limit(void **state)
{
    (void)state;
    start();
    keep(0, 1, LEAST);
    keep(2, 1, LEAST);
    dsdn_pool_charge(pool, key(0), DSDN_POOL_VOLUME_BURST, now_ms);
    assert_int_equal(fill(MIB, 100), 2);
    for (int i = 0; i < 10 * KIB; i++) dsdn_pool_charge(pool, key(0), 1, now_ms);
    assert_int_equal(offer_long(0, 2, MIB), DSDN_POOL_AUTHOR_FULL);
    now_ms += 9900;
    assert_int_equal(fill(MIB, 100), 1);
    now_ms += 100;
    assert_int_equal(fill(MIB, 100), 2);
    /* An empty queue does not reset the count. */
    dsdn_pool_took(pool, 1);
    must(dsdn_pool_settled(pool, 1, test_error()));
    keep(0, 2, LEAST);
    dsdn_pool_charge(pool, key(0), KIB, now_ms);
    assert_int_equal(fill(MIB, 100), 0);
}

static void configured_rate(void **state)
{
    (void)state;
    options.author_rate_kib = 100;
    start();
    keep(0, 1, LEAST);
    dsdn_pool_charge(pool, key(0), DSDN_POOL_VOLUME_BURST + 1000 * (size_t)KIB, now_ms);
    now_ms += 9999;
    assert_int_equal(fill(MIB, 100), 0);
    now_ms += 1;
    assert_int_equal(fill(MIB, 100), 1);
}

/* Once the pool is more than half full, what waits of him goes, from the highest nonce down. */
static void half_full(void **state)
{
    (void)state;
    options.bytes_max = 4 * LEAST;
    start();
    for (uint64_t nonce = 1; nonce <= 3; nonce++) keep(0, nonce, LEAST);
    dsdn_pool_refused(pool, network.engine, key(0), 65 * KIB, now_ms);
    assert_int_equal(stats_of().waiting, 2);
    assert_int_equal(offer_long(0, 2, LEAST), DSDN_POOL_KNOWN);
}

/* There is room to pick or return every bundle; an author is remembered while he has bundles or debts, and no
 * longer: strangers cannot fill the memory with names. */
static void memory_of_authors(void **state)
{
    struct pool_entries entries;
    (void)state;
    must(pool_entries_init(&entries, test_error()));
    for (uint32_t author = 0; author < AUTHORS; author++) {
        struct dsdn_bundle bundle = {.author = key(author), .nonce = 1};
        must(pool_entries_add(&entries, &bundle, key(author), key(author), 1, NULL, test_error()));
        pool_entries_author(&entries, key(author))->debt_ms = author % 2 ? 1000 : 0;
        pool_entries_take(&entries, entries.waiting.first, 1);
        assert_true(entries.picked_cap > author && entries.by_nonce.cap > author &&
                    entries.authors.cap > author);
    }
    while (entries.taken.first) pool_entries_drop(&entries, entries.taken.first);
    for (uint64_t time_ms = 999; time_ms <= 1000; time_ms++) {
        assert_int_equal(entries.authors.cnt, AUTHORS / 2);
        for (int walk = 0; walk < 1024 / 64; walk++) pool_entries_begin(&entries, time_ms);
    }
    assert_int_equal(entries.authors.cnt, 0);
    pool_entries_free(&entries);
}

/* A record that is whole, and no pool bundle, is not passed over. */
static void strange_records(void **state)
{
    struct dsdn_journal_options of_pool = {&calls_io, file.text, DSDN_JOURNAL_POOL, options.genesis, MIB,
                                           NULL,      NULL};
    struct dsdn_pool_report report;
    (void)state;
    for (int way = 0; way < 3; way++) {
        uint8_t bytes[LEAST + 1] = {0};
        struct dsdn_journal *journal;
        bool created;
        memcpy(bytes, bundle_of((struct item){.nonce = 1, .events = 1, .len = LEAST}).bytes, LEAST);
        if (way == 1) bytes[0] = DSDN_BUNDLE_DIRECT;
        unlink(file.text);
        must(dsdn_journal_open(&of_pool, &journal, &created, &report.cut, test_error()));
        must(dsdn_journal_append(journal, &(struct dsdn_view){bytes, (size_t)(LEAST - 1 + way)}, 1,
                                 test_error()));
        dsdn_journal_close(journal);
        assert_int_equal(dsdn_pool_open(&options, &pool, &report, NULL),
                         way ? DSDN_E_MALFORMED : DSDN_E_TRUNCATED);
    }
}

/* The file is written anew when it is longer than a mebibyte and twice what lives, and has all of that. */
static void rewritten(void **state)
{
    enum { LIVE = 64 + 3 * (20 + LEAST) };
    (void)state;
    for (uint32_t more = 0; more < 2; more++) {
        unlink(file.text);
        start();
        keep(0, 1, MIB + LIVE - 20 + more);
        for (uint32_t author = 1; author <= 3; author++) keep(author, 1, LEAST);
        for (uint64_t next = 1; next <= 2; next++) fill(1, 1), dsdn_pool_took(pool, next);
        for (unsigned at = 1; more && at <= 8; at++) { /* up to the renaming */
            calls_begin(at);
            assert_int_equal(dsdn_pool_settled(pool, 1, NULL), DSDN_E_IO);
        }
        calls_begin(0);
        must(dsdn_pool_settled(pool, 1, test_error()));
        assert_int_equal(stats_of().journal_bytes, more ? LIVE : MIB + 2 * LIVE);
        start();
        assert_int_equal(stats_of().waiting, 4 - more);
        for (uint32_t author = 1; author <= 3; author++)
            assert_int_equal(offer_long(author, 1, LEAST), DSDN_POOL_KNOWN);
    }
}

/* What may be acknowledged is on the disk. */
static void synced(void **state)
{
    (void)state;
    start();
    calls_begin(0);
    keep(0, 1, LEAST);
    must(dsdn_pool_sync(pool, test_error()));
    assert_string_equal(calls.done, "write pool, sync pool");
    keep(0, 2, LEAST);
    calls.fail_on = "sync pool";
    assert_int_equal(dsdn_pool_sync(pool, NULL), DSDN_E_IO);
    assert_int_equal(offer_long(0, 2, LEAST), DSDN_POOL_KNOWN);
    assert_int_equal(dsdn_pool_sync(pool, NULL), DSDN_E_IO);
    assert_int_equal(offer_long(0, 3, LEAST), DSDN_POOL_UNAVAILABLE);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(few_authors),    CASE(many_authors),
                                       CASE(nonces),         CASE(room_of_a_batch),
                                       CASE(strangers),      CASE(who_rests),
                                       CASE(rate_limit),     CASE(configured_rate),
                                       CASE(rewritten),      CASE(synced),
                                       CASE(half_full),      cmocka_unit_test(memory_of_authors),
                                       CASE(strange_records)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
