/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=agent_open_transfers_as --wrap=dsdn_client_due --wrap=workers_new --wrap=workers_done
 --wrap=remote_open --wrap=remote_applied --wrap=remote_turn --wrap=remote_status --wrap=remote_quote
 --wrap=client_rent_outlook
 --wrap=remote_calls --wrap=remote_withdraw --wrap=space_open_kept --wrap=space_step --wrap=space_serial
 --wrap=space_status --wrap=space_list --wrap=space_reached --wrap=space_visit --wrap=bucket_settings
 --wrap=bucket_id --wrap=bucket_release --wrap=bucket_survey_run --wrap=bucket_history_read
 --wrap=client_space_flush_gateway --wrap=client_space_await_gateway --wrap=follower_away
 --wrap=follower_behind --wrap=fallback_current --wrap=remote_take --wrap=remote_renew
 --wrap=remote_is_renewing --wrap=bucket_get --wrap=seal_status
 --wrap=bucket_survey_places --wrap=waker_wait --wrap=dsdn_carry_fd --wrap=space_check_features
 --wrap=lock_census_step */
/* Opening, funding and describing a space (products/storage/client/buckets/space.h).  The space and its remote are scripted: a copy
 * of a byte costs one base unit. */
#include "tests/support/client_rig.h"

#include "client/money/rent.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/bucket_report.h"
#include "products/storage/client/buckets/space_quote.h"
#include "net/waker.h"
#include "products/storage/buckets/reader.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/survey_places.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

enum { CHUNKS = 3, FEES = 50, SPARE = 700, TRANSFER_FEE = 9, ROW_FEE = 10000, FIRST_FEES = TRANSFER_FEE + ROW_FEE };
enum { LEASE_FEES = ROW_FEE + 1 }; /* of the lease that a first write creates, to set its payer */

static struct client_space *space;
static struct {
    struct space_options options;
    struct remote_options remote_options;
    struct space_status status;
    struct remote_status remote;
    struct bucket_settings buckets[3]; /* those with copies exist */
    struct bucket_past commits[3];
    uint64_t serial;
    int list_rc, afford_rc, survey_rc, visit_rc, reached[3];
    unsigned flushed_cnt, awaited_cnt, reached_cnt, released_cnt, overtake_cnt;
    bool applies, remote_changes, space_changes, away, behind, fallback_current;
    uint64_t due_in_ms;
    unsigned applied_cnt, done_cnt, napped_ms;
    unsigned renewing_cnt, pending_cnt, taken_cnt;
    uint8_t visited;
} t;

/* ---- the space and its remote ---- */

INSTEAD(int, agent_open_transfers_as,
        (struct dsdn * a, const struct dsdn_sign_key *key, bool refusals, ERROR))
{
    (void)why;
    assert_true(refusals && key != &a->key);
    return DSDN_OK;
}

INSTEAD(uint64_t, dsdn_client_due, (const struct dsdn_client *c))
{
    (void)c;
    return rig.ticks + t.due_in_ms;
}

INSTEAD(int, workers_new, (uint32_t threads, void (*wake)(void *), void *self, struct workers **jobs, ERROR))
{
    (void)threads, (void)wake, (void)self, (void)jobs, (void)why;
    return DSDN_OK;
}

INSTEAD(void, workers_done, (struct workers * jobs))
{
    (void)jobs;
    t.done_cnt++;
}

INSTEAD(int, remote_open, (const struct remote_options *o, struct remote **r, ERROR))
{
    (void)r;
    t.remote_options = *o;
    return call_fails("remote_open", why);
}

INSTEAD(void, remote_applied, (struct remote * r, const struct dsdn_prepared *batch))
{
    (void)r, (void)batch;
    t.applied_cnt++;
}

INSTEAD(bool, remote_turn, (struct remote * r, uint64_t now_ms))
{
    (void)r, (void)now_ms;
    if (t.pending_cnt) t.pending_cnt--;
    return t.remote_changes;
}

INSTEAD(void, remote_status, (const struct remote *r, struct remote_status *status))
{
    (void)r;
    *status = t.remote;
}

static uint64_t deletion_ms; /* 0: as the state says */

INSTEAD(struct dsdn_rent_outlook, client_rent_outlook, (const struct dsdn *a, const uint8_t owner[32]))
{
    struct dsdn_rent_outlook outlook = __real_client_rent_outlook(a, owner);
    if (deletion_ms) outlook.deletion_ms = deletion_ms;
    return outlook;
}

INSTEAD(struct remote_quote, remote_quote, (const struct remote *r, uint64_t bytes, const struct bucket_settings *settings))
{
    (void)r;
    return (struct remote_quote){.rent = bytes * settings->copies, .fees = FEES, .spare = SPARE, .chunks = CHUNKS, .days = 20};
}

static uint32_t withdrawal_cnt;

INSTEAD(int, remote_withdraw, (struct remote * r, const uint8_t to[32], uint64_t *units, ERROR))
{
    (void)r;
    withdrawal_cnt++;
    if (!*units) *units = withdrawal_cnt; /* the balance differs each time */
    assert_memory_equal(to, rig_key(BOB), 32);
    return call_fails("remote_withdraw", why);
}

static int submitted(void *self, ERROR)
{
    (void)self, (void)why;
    if (t.pending_cnt) return DSDN_E_AGAIN;
    t.remote.transactions += t.applies;
    return DSDN_OK;
}

static int afford(void *self, uint64_t bytes, const struct bucket_settings *settings, ERROR)
{
    (void)self, (void)settings, (void)why;
    assert_int_equal(bytes, t.status.packs.undeclared_bytes);
    return t.afford_rc;
}

static void prices(void *self, uint32_t size, uint8_t copies, uint64_t *rent, uint64_t *fees)
{
    (void)self;
    *rent = (uint64_t)size * copies;
    *fees = FEES;
}

static void packs(void *self, const struct bucket_id *id, void (*each)(void *, const struct remote_pack *),
                  void *user)
{
    (void)self, (void)id;
    for (uint8_t live = 0; live < 4; live++)
        each(user,
             &(struct remote_pack){.size = 100, .copies = 2, .live = live, .held = 2, .deleted = live == 3});
}

static void no_volumes(void *self, const struct bucket_id *id, void (*each)(void *, const struct remote_volume *), void *user)
{
    (void)self, (void)id, (void)each, (void)user;
}

static void limits(void *self, uint32_t holders, struct remote_limits *out)
{
    (void)self, (void)holders;
    *out = (struct remote_limits){VOLUME_MIN, VOLUME_MIN};
}

INSTEAD(int, lock_census_step, (struct bucket * b, struct lock_counting **counting, struct lock_census *census, ERROR))
{
    (void)b, (void)counting, (void)why;
    *census = (struct lock_census){0};
    return DSDN_OK;
}

static unsigned seal_looks;

INSTEAD(void, seal_status, (const struct space *s, struct seal_status *status))
{
    (void)s;
    seal_looks++;
    *status = (struct seal_status){0};
}

INSTEAD(const struct bucket_remote *, remote_calls, (const struct remote *r))
{
    static const struct bucket_remote calls = {
        .limits = limits, .volumes = no_volumes, .packs = packs, .submitted = submitted, .afford = afford, .prices = prices};
    (void)r;
    return &calls;
}

/* A network with too few operators for any code. */
INSTEAD(int, space_check_features, (const struct space *s, const struct bucket_settings *settings, ERROR))
{
    (void)s;
    return settings->features.erasure.data ? dsdn_fail(why, DSDN_E_USAGE, "no erasure coding") : DSDN_OK;
}

INSTEAD(int, space_open_kept,
        (const struct space_options *o, struct kept_journal *kept, struct space **s, ERROR))
{
    (void)kept, (void)s, (void)why;
    t.options = *o;
    return DSDN_OK;
}

INSTEAD(bool, space_step, (struct space * s, uint64_t now_ms, uint64_t time_ms))
{
    (void)s;
    assert_true(now_ms == rig.ticks && time_ms == chain.time_ms);
    rig.ticks += 50;
    return t.space_changes;
}

INSTEAD(uint64_t, space_serial, (const struct space *s))
{
    (void)s;
    return t.serial;
}

INSTEAD(void, space_status, (const struct space *s, const struct bucket *b, struct space_status *status))
{
    (void)s, (void)b;
    *status = t.status;
}

INSTEAD(int, space_list, (struct space * s, void (*each)(void *, struct bucket *), void *self, ERROR))
{
    (void)s;
    for (size_t i = 0; i < COUNT(t.buckets) && t.buckets[i].copies; i++)
        each(self, (struct bucket *)&t.buckets[i]);
    return t.list_rc ? dsdn_fail(why, t.list_rc, "unreadable") : call_fails("space_list", why);
}

INSTEAD(int, space_reached,
        (struct space * s, struct bucket *b, uint64_t serial, enum bucket_level level, ERROR))
{
    (void)s, (void)why;
    assert_true(!b && serial == t.serial && level == BUCKET_LOG && t.reached_cnt < COUNT(t.reached));
    return t.reached[t.reached_cnt++];
}

INSTEAD(int, space_visit,
        (struct space * s, const struct bucket_id *id, const uint8_t *root, struct bucket **b, ERROR))
{
    (void)s, (void)id, (void)why;
    t.visited = *root;
    *b = (struct bucket *)t.buckets;
    return t.visit_rc;
}

INSTEAD(const struct bucket_settings *, bucket_settings, (const struct bucket *b))
{
    return (const struct bucket_settings *)b;
}

INSTEAD(const struct bucket_id *, bucket_id, (const struct bucket *b))
{
    static const struct bucket_id id = {.owner = {0xaa}, .head = {0xbb}};
    (void)b;
    return &id;
}

INSTEAD(void, bucket_release, (struct bucket * b))
{
    t.released_cnt += !b;
}

INSTEAD(int, bucket_get, (struct bucket * b, struct dsdn_view key, struct bucket_entry **entry, ERROR))
{
    (void)b, (void)key, (void)entry, (void)why;
    return DSDN_E_NOT_FOUND;
}

INSTEAD(int, bucket_survey_run, (struct bucket * b, struct bucket_survey **s, struct bucket_usage *u, ERROR))
{
    (void)b, (void)s;
    *u = (struct bucket_usage){.commits = 11,
                               .snapshots = 12,
                               .objects = 13,
                               .object_bytes = 14,
                               .live_bytes = 15,
                               .snapshot = {1, 16, 17},
                               .history = {1, 18, 19},
                               .unused = {0, 20, 21}};
    return t.survey_rc ? dsdn_fail(why, t.survey_rc, "no survey") : call_fails("bucket_survey_run", why);
}

INSTEAD(void, bucket_survey_places,
        (struct bucket_survey * s, bool (*is_whole)(void *, struct needed_place), void *self, struct bucket_usage *u))
{
    (void)s, (void)is_whole, (void)self;
    u->weak = 22;
}

INSTEAD(int, bucket_history_read, (struct bucket * b, struct bucket_history *h, ERROR))
{
    (void)b, (void)why;
    h->commits = malloc(sizeof t.commits);
    assert_non_null(h->commits);
    memcpy(h->commits, t.commits, sizeof t.commits);
    h->commit_cnt = COUNT(t.commits);
    return DSDN_OK;
}

INSTEAD(int, client_space_flush_gateway, (struct client_space * s, ERROR))
{
    (void)s, (void)why;
    t.flushed_cnt++;
    return DSDN_OK;
}

INSTEAD(int, client_space_await_gateway, (struct client_space * s, ERROR))
{
    (void)s, (void)why;
    t.awaited_cnt++;
    return DSDN_OK;
}

static int reopen(uint32_t number, bool writes)
{
    client_space_close(space);
    return client_space_open(rig.client,
                             &(struct client_space_options){.number = number, .writes = writes, .days = 20},
                             &space, no_error());
}

static int start(void **unused)
{
    (void)unused;
    memset(&t, 0, sizeof t);
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    chain.unchecked = true;
    chain_set(&chain, "transfer_fee", TRANSFER_FEE);
    rig_become(BOB);
    return reopen(1, false);
}

static int stop(void **unused)
{
    client_space_close(space);
    space = NULL;
    assert_true(!rig.client->depth && !rig.client->applied);
    return rig_end(unused);
}

/* ---- opening and waiting ---- */

static void only_a_writer_makes_a_directory_and_a_reader_prefers_the_gateways(void **unused)
{
    char dir[64];
    (void)unused;
    assert_true(!t.options.dir && t.options.read_only && !t.remote_options.coordinators && !t.flushed_cnt);
    rig.client->options.gas_price = 7;
    succeeds(reopen(1, true));
    (void)snprintf(dir, sizeof dir, "buckets/%s-1", hex_of(rig_key(BOB), 16));
    assert_string_equal(t.options.dir, sub(&rig.home, dir).text);
    assert_true(!t.options.read_only && t.remote_options.coordinators && t.flushed_cnt == 1);
    assert_true(t.remote_options.days == 20 && t.remote_options.gas_price == 7 && *t.options.writer.name);
    assert_true(t.options.reader == &rig.client->key && t.options.key == &space->key);

    assert_int_equal(mkdir(sub(&rig.home, "s3").text, 0700), 0);
    succeeds(dsdn_key_file_write(sub(&rig.home, "s3/space.key").text, &space->key, no_error()));
    succeeds(reopen(1, false));
    assert_has(t.options.dir, dir);
    assert_int_equal(mkdir(sub(&rig.home, "s3/buckets").text, 0700), 0);
    succeeds(reopen(1, false));
    assert_has(t.options.dir, "s3/buckets");
    succeeds(reopen(1, true));
    assert_has(t.options.dir, dir);
    succeeds(reopen(CLIENT_SPACE_GAP + 1, false));
    assert_true(!t.options.dir && !*space->gateway);
    fails(USAGE, "", client_space_deposit(space, 1, no_error()));
    fails(USAGE, "", reopen(CLIENT_SPACE_GAP + 1, true));
    assert_null(space);
}

static int wait_for(uint64_t ms)
{
    int rc = DSDN_OK;
    for (uint64_t i = 0; i < ms / 100 && !rc; i++) {
        dsdn_fail(no_error(), DSDN_E_AGAIN, "a node");
        rc = client_space_wait(space, &rig.error);
    }
    return rc;
}

static void any_progress_or_a_pause_restarts_the_timeout(void **unused)
{
    uint64_t *const signs[] = {&t.remote.transactions,
                               &t.remote.fetched_bytes,
                               &t.remote.pushed_bytes,
                               &t.status.commits,
                               &t.status.packs.stored_bytes,
                               &t.status.upkeep_work,
                               &t.serial,
                               &rig.ticks};
    (void)unused;
    client_space_progress(space);
    succeeds(wait_for(2900));
    assert_string_equal(rig.notices, "");
    succeeds(wait_for(100));
    assert_string_equal(rig.notices, "a node\n");
    for (size_t i = 0; i < COUNT(signs); i++) {
        *signs[i] += 1001;
        succeeds(wait_for(10000));
    }
    fails(IO, "no progress for 10 seconds: a node", wait_for(100));
    assert_lacks(rig.error.message, "resumes");
    assert_string_equal(rig.notices, "a node\n");
}

static void a_flush_funds_the_space_and_waits_for_the_gateway(void **unused)
{
    (void)unused;
    t.reached[0] = DSDN_E_AGAIN;
    t.reached[1] = DSDN_E_INCOMPLETE;
    rig.declines = true;
    fails(INTERRUPTED, "declined", client_space_flush(space, no_error()));
    t.reached_cnt = rig.declines = false;
    succeeds(client_space_flush(space, no_error()));
    t.reached[t.reached_cnt = 0] = DSDN_E_IO;
    fails(IO, "", client_space_flush(space, no_error()));
    assert_true(t.awaited_cnt == 1 && rig.asked_cnt == 2);

    /* The other writes are sealed even if the last one has lost a conflict. */
    t.reached[t.reached_cnt = 0] = DSDN_E_EXISTS;
    seal_looks = 0;
    fails(EXISTS, "", client_space_flush(space, no_error()));
    assert_true(t.awaited_cnt == 2 && seal_looks);
}

/* ---- funds ---- */

#define FUND(ahead, ...) client_space_fund_ahead(space, &(struct space_need){__VA_ARGS__}, ahead, no_error())

static uint64_t space_balance(void)
{
    return dsdn_chain_spendable(rig_state(), space->key.public_key, chain.time_ms);
}

static void leave_bob(uint64_t units)
{
    chain_set(&chain, "row_fee", 0);
    rig_transfer(BOB, rig_key(ALICE), chain_balance(&chain, BOB) - units - TRANSFER_FEE);
    chain_set(&chain, "row_fee", ROW_FEE);
}

static void a_transfer_covers_the_spool_and_the_most_copies(void **unused)
{
    const uint64_t bytes = 1000 + 10 + 7 + (2 + 3) * 1024;
    (void)unused;
    t.status = (struct space_status){.packs.unstored_bytes = 7, .unpublished_cnt = 3};
    rig.declines = true;
    fails(INTERRUPTED, "", FUND(0, .bytes = 1000, .files = 2));
    assert_int_equal(rig.price.amount, 3 * bytes + FEES + SPARE + FIRST_FEES + LEASE_FEES);
    assert_true(rig.price.balance == 1000 * TOKEN && rig.price.days == 20 && !space_balance());
    t.buckets[0].copies = t.buckets[2].copies = 1;
    t.buckets[1].copies = 2;
    t.list_rc = DSDN_E_IO;
    fails(IO, "unreadable", FUND(0, .bytes = 1));
    t.list_rc = DSDN_E_INCOMPLETE;
    rig.declines = false;
    succeeds(FUND(5, .bytes = 1000, .files = 2));
    succeeds(FUND(TOKEN, .bytes = 1000, .files = 2));
    assert_int_equal(space_balance(), 2 * (bytes + 5) + FEES + SPARE);
    succeeds(FUND(0, .bytes = 1000, .files = 2, .copies = 4));
    assert_int_equal(space_balance(), 4 * bytes + FEES + SPARE);
    assert_int_equal(rig.client->lock, -1);
}

static void a_short_account_pays_only_what_is_needed(void **unused)
{
    (void)unused;
    chain_set(&chain, "affinity_transfer_min", SPARE); /* a larger transfer pays for one more row */
    leave_bob(10 + FEES + FIRST_FEES);
    fails(INCOMPLETE, "0.00000001 are missing", FUND(0, .bytes = 11, .copies = 1));
    assert_has(rig.error.message, ", or lower --days");
    succeeds(FUND(0, .bytes = 10, .copies = 1));
    assert_true(space_balance() == 10 + FEES && !chain_balance(&chain, BOB));
    t.status.packs.undeclared_bytes = 5;
    succeeds(FUND(0, .files = 1));
    t.afford_rc = DSDN_E_INCOMPLETE;
    fails(INCOMPLETE, "are missing", FUND(0, .files = 1));
    assert_lacks(rig.error.message, "lower --days");
    assert_lacks(rig.error.message, "even without");
    assert_has(rig.error.message, "Send tokens to the account dsdn1");
}

static void overtake(void)
{
    rig_transfer(BOB, rig_key(ALICE), 1);
    if (--t.overtake_cnt) rig.meanwhile = overtake;
}

static void an_overtaken_transfer_is_tried_three_times_and_a_withdrawal_once(void **unused)
{
    uint64_t units = 1;
    (void)unused;
    rig.meanwhile = overtake;
    t.overtake_cnt = 5;
    fails(INCOMPLETE, "", FUND(0, .bytes = 1));
    assert_int_equal(t.overtake_cnt, 2);
    succeeds(FUND(0, .bytes = 1));
    assert_int_equal(space_balance(), 3 + FEES + SPARE);
    withdrawal_cnt = 0;
    fails(INCOMPLETE, "nothing was withdrawn", client_space_withdraw(space, &units, no_error()));
    assert_int_equal(withdrawal_cnt, 1);
    units = 0; /* all of it, which is safe to repeat */
    fails(INCOMPLETE, "nothing was withdrawn", client_space_withdraw(space, &units, no_error()));
    assert_true(withdrawal_cnt == 1 + 3 && units == withdrawal_cnt);
    t.applies = true;
    t.pending_cnt = 2;
    succeeds(client_space_withdraw(space, &units, no_error()));
}

static void a_quote_counts_packs_of_data_and_of_the_index(void **unused)
{
    struct dsdn_put_options refused[] = {{.erasure_data = 2}, {.reader_cnt = 1}, {.cipher = "none"}},
                            put = {.copies = 0};
    struct quote q;
    (void)unused;
    chain_set(&chain, "storage_price", PRICE);
    for (size_t i = 0; i < COUNT(refused); i++)
        fails(USAGE, "", client_space_quote(space, 1, 1, &refused[i], &q, no_error()));
    succeeds(client_space_quote(space, BUCKET_PACK_MAX, 2, &put, &q, no_error()));
    assert_int_equal(q.stored, BUCKET_PACK_MAX + BUCKET_PACK_MAX / 4000 + 256);
    assert_int_equal(q.paid, BUCKET_PACK_MAX + 2 * DSDN_RENT_LEAST);
    assert_int_equal(q.cost, 66 * 3 * 20 * 86400);
    assert_true(q.rented && q.chunks == CHUNKS && q.days == 20 && q.spendable == 1000 * TOKEN);
    assert_int_equal(q.pay, 3 * (BUCKET_PACK_MAX + BUCKET_PACK_MAX / 100 + 2 * 1024));
    succeeds(client_space_quote(space, 0, 0, &put, &q, no_error()));
    assert_true(!q.paid && q.fee == FEES + FIRST_FEES + LEASE_FEES);
    succeeds(client_space_deposit(space, FEES, no_error()));
    chain_set(&chain, "storage_price", 0);
    succeeds(client_space_quote(space, 0, 0, &put, &q, no_error()));
    assert_true(q.fee == FEES && !q.rented);
}

static void an_account_with_the_quoted_amount_funds_the_write(void **unused)
{
    struct dsdn_put_options put = {.copies = 0};
    struct quote q;
    (void)unused;
    t.status = (struct space_status){.packs.unstored_bytes = 7, .unpublished_cnt = 3};
    succeeds(client_space_quote(space, 100000, 2, &put, &q, no_error()));
    leave_bob(client_quote_needed(&q));
    succeeds(FUND(0, .bytes = 100000, .files = 2, .copies = 3));
    assert_int_equal(space_balance(), q.pay + FEES); /* no spare fees, because the renewal comes first */
    assert_true(client_rent_renews(rig.client, space->key.public_key));
}

/* ---- reports ---- */

static struct printed p;

/* Leaves the JSON with single quotation marks. */
static int describe(struct bucket_settings *bucket)
{
    FILE *out = printed_open(&p)->out;
    int rc = bucket ? client_bucket_report(space, (struct bucket *)bucket, &(struct writers_backlog){0}, out, &p.json, no_error())
                    : client_space_report(space, &(struct writers_backlog){0}, out, &p.json, no_error());
    for (char *c; (c = strchr(p.json.bytes, '"'));) *c = '\'';
    return printed_close(&p, rc);
}

static void reports_have_each_figure_in_its_place(void **unused)
{
    static const char *const lines[] = {"dsdn://aa00",
                                        "00/bb00",
                                        "cipher:      aes",
                                        "copies:      4",
                                        "writer:      desk",
                                        "reader:      cc00",
                                        "commit:      8,",
                                        "300 bytes in 3 packs, for 0.00000600 tokens",
                                        "18 bytes for the history, for 0.00000019 ",
                                        "16 bytes for snapshots, for 0.00000017 ",
                                        "14 bytes in 13 files",
                                        "2 packs with too few copies, 1 of",
                                        "22 packs with too few copies on nodes that respond",
                                        "5 changes and 7 bytes"};
    (void)unused;
    t.buckets[0] = (struct bucket_settings){.name = "b",
                                            .enc = DSDN_FILE_AES,
                                            .copies = 4,
                                            .keep_ms = 30,
                                            .created_ms = 31,
                                            .writer.name = "desk",
                                            .reader_cnt = 1,
                                            .readers = {{0xcc}}};
    t.status = (struct space_status){.unpublished_cnt = 5,
                                     .unpublished_age_ms = 6,
                                     .packs.unstored_bytes = 7,
                                     .generation = 8,
                                     .moved_ms = 9};
    succeeds(describe(t.buckets));
    for (size_t i = 0; i < COUNT(lines); i++) assert_has(p.text, lines[i]);
    assert_lacks(p.text, "no commit needs");
    assert_has(p.json.bytes, "'public':false,'cipher':'aes','copies':4,'keep_ms':30,"
                             "'format':2,'erasure':null,'volume_size':4294967296,'versioning':'off','object_lock':false,'created_ms':31,'writer':"
                             "'desk','readers':['cc00");
    assert_has(p.json.bytes, "'served_publicly':false,'generation':8,'committed_ms':9,'packs':3,'stored_bytes':300,"
                             "'packs_short_of_copies':2,'packs_without_copies':1,'rent_per_day':'600',"
                             "'objects':13,'object_bytes':14,'live_bytes':15,'commits':11,"
                             "'history_bytes':18,'history_rent_per_day':'19','snapshots':12,"
                             "'snapshot_bytes':16,'snapshot_rent_per_day':'17','unused_bytes':20,"
                             "'unused_rent_per_day':'21','volumes':0,'chunks':3,'paid_bytes':1572864,'old_versions':0,"
                             "'old_version_bytes':0,'only_locked_bytes':0,'unpublished':5,'unpublished_age_ms':6,"
                             "'unstored_bytes':7,'packs_at_risk':22");
    t.status = (struct space_status){.generation = 0};
    t.survey_rc = DSDN_E_IO;
    succeeds(describe(&t.buckets[1]));
    assert_has(rig.notices, "not known: no survey");
    assert_has(p.json.bytes, "'public':true,'cipher':'none'");
    assert_lacks(p.json.bytes, "objects");
    assert_has(p.text, "any machine that has the key\npaid for:");
    assert_lacks(p.text, "content:");
    t.survey_rc = DSDN_E_INTERRUPTED;
    fails(INTERRUPTED, "no survey", describe(t.buckets));

    t.remote = (struct remote_status){.balance = 2, .paid_bytes = 3};
    deletion_ms = 4;
    succeeds(describe(NULL));
    assert_has(p.json.bytes, hex_of(space->key.public_key, 64));
    assert_has(p.json.bytes,
               "'buckets':1,'balance':'2','paid_bytes':3,'deletion_ms':4,'commit_fees':'0','unpublished':0");
    assert_has(p.text, "3 bytes\nlasts until:");
    assert_has(p.text, " 0.00000002 tokens");
    assert_has(p.text, hex_of(space->key.public_key, 64));
    assert_has(p.json.bytes, "'space':1,");
    deletion_ms = chain.time_ms + 36600 * DSDN_DAY_MS;
    succeeds(describe(NULL));
    assert_has(p.text, "lasts until: more than 100 years from now");
    deletion_ms = 4;
    deletion_ms = 0;
    t.list_rc = DSDN_E_INCOMPLETE;
    succeeds(describe(NULL));
    assert_has(rig.notices, "unreadable");
    assert_has(p.text, "3 bytes\nunpublished: nothing");
    t.list_rc = DSDN_E_IO;
    fails(IO, "unreadable", describe(NULL));
    printed_free(&p);
}

/* ---- history ---- */

static int rewind_to(struct client_moment moment)
{
    struct bucket *bucket = NULL;
    t.visited = 0;
    t.released_cnt = 0;
    int rc = client_bucket_rewind(space, &moment, &bucket, no_error());
    assert_true(rc ? !bucket && !t.released_cnt : bucket && t.released_cnt == 1);
    return rc;
}

static void batches_of_one_time_are_told_apart_by_their_roots(void **unused)
{
    /* The commit whose root a batch has, and the one that it selects.  Commit 3 was submitted twice. */
    static const struct {
        uint8_t later, has, selects;
        int rc;
    } batches[] = {{1, 0, 0, DSDN_E_NOT_FOUND},  {1, 1, 1, 0}, {1, 0, 1, 0}, {0, 2, 2, 0},
                   {0, 3, 0, DSDN_E_INCOMPLETE}, {0, 3, 3, 0}, {0, 0, 3, 0}, {1, 0, 3, 0}};
    const uint64_t first = dsdn_head(rig_state())->sequence;
    uint64_t sequence;
    (void)unused;
    for (size_t i = 0; i < COUNT(batches); i++) {
        struct bucket_past commit = {.generation = batches[i].has,
                                     .time_ms = chain.time_ms += batches[i].later};
        memset(commit.root, batches[i].has, 32);
        (void)chain_transfer(&chain, ALICE, commit.root, 1);
        if (batches[i].has) t.commits[batches[i].has - 1] = commit;
    }
    for (size_t i = 0; i < COUNT(batches); i++) {
        assert_int_equal(rewind_to((struct client_moment){.kind = MOMENT_BATCH, .number = first + i}),
                         batches[i].rc);
        assert_int_equal(t.visited, batches[i].selects);
    }
    fails(NOT_FOUND, "has no batch",
          rewind_to((struct client_moment){.kind = MOMENT_BATCH, .number = first + COUNT(batches)}));
    fails(NOT_FOUND, "no snapshot named x;",
          rewind_to((struct client_moment){.kind = MOMENT_SNAPSHOT, .name = "x"}));
    t.visit_rc = DSDN_E_NOT_FOUND;
    fails(NOT_FOUND, "not shared", rewind_to((struct client_moment){.number = t.commits[1].time_ms}));
    assert_int_equal(t.visited, 3);
    succeeds(client_commit_batch(space, &t.commits[2], &sequence, no_error()));
    assert_int_equal(sequence, first + 5);
    t.commits[2].time_ms--;
    fails(INCOMPLETE, "does not have the batch",
          client_commit_batch(space, &t.commits[2], &sequence, no_error()));
}

/* ---- the loop and the rent ---- */

INSTEAD(bool, follower_away, (const struct follower *f))
{
    (void)f;
    return t.away;
}

INSTEAD(bool, follower_behind, (const struct follower *f))
{
    (void)f;
    return t.behind;
}

INSTEAD(bool, fallback_current, (const struct fallback *f))
{
    (void)f;
    return t.fallback_current;
}

INSTEAD(bool, remote_take, (struct remote * r, const struct dsdn_client_out *out))
{
    (void)r, (void)out;
    return ++t.taken_cnt;
}

static void a_wait_ends_with_any_change_and_the_state_is_live_on_either_layer(void **unused)
{
    (void)unused;
    for (int i = 0; i < 8; i++) {
        const uint64_t begun = rig.ticks;
        t.remote_changes = t.behind = i & 1;
        t.space_changes = t.fallback_current = i & 2;
        t.away = i & 4;
        succeeds(client_space_wait(space, NULL));
        assert_int_equal(rig.ticks - begun, i & 3 ? 50 : 100);
        assert_int_equal(t.remote_options.live(t.remote_options.self), "10100011"[i] == '1');
    }
    rig.client->out(rig.client->self, NULL);
    assert_int_equal(t.taken_cnt, 1);
    t.reached[0] = DSDN_E_AGAIN;
    rig.cancels_at = rig.ticks;
    fails(INTERRUPTED, "", client_space_flush(space, no_error()));
}

INSTEAD(void, remote_renew, (struct remote * r))
{
    (void)r;
    t.pending_cnt = t.renewing_cnt;
}

INSTEAD(bool, remote_is_renewing, (const struct remote *r))
{
    (void)r;
    return t.pending_cnt;
}

static void a_renewal_is_awaited_and_its_trouble_is_a_warning(void **unused)
{
    (void)unused;
    rig.client->options.key_file = NULL;
    succeeds(reopen(1, true));
    assert_string_equal(t.options.dir, sub(&rig.home, "buckets/1").text);
    t.renewing_cnt = 5;
    succeeds(client_space_renew(space, no_error()));
    assert_true(!t.pending_cnt && !*rig.notices);
    dsdn_fail(&t.remote.trouble, DSDN_E_INCOMPLETE, "too poor");
    succeeds(client_space_renew(space, no_error()));
    assert_has(rig.notices, "not renewed in full: too poor");
    t.renewing_cnt = 1000;
    fails(IO, "record the rent; `dsdn bucket flush` resumes", client_space_renew(space, no_error()));
}

static void a_space_that_cannot_be_used_gets_no_tokens(void **unused)
{
    struct quote q;
    (void)unused;
    fails(USAGE, "takes no --cipher",
          client_space_quote(space, 1, 1, &(struct dsdn_put_options){.is_public = true, .cipher = "aes"}, &q,
                             no_error()));
    leave_bob(1 + FEES + SPARE + FIRST_FEES);
    succeeds(FUND(0, .bytes = 1, .copies = 1));
    assert_int_equal(space_balance(), 1 + FEES + SPARE);
    succeeds(reopen(2 * CLIENT_SPACE_GAP, false));
    fails(USAGE, "", FUND(0, .bytes = 1));
    assert_int_equal(mkdir(sub(&rig.home, "s3").text, 0700), 0);
    spew_private(sub(&rig.home, "s3/space.key").text, "damaged");
    assert_int_not_equal(reopen(1, false), DSDN_OK);
}

static void a_bucket_has_one_line_in_a_list(void **unused)
{
    const struct report *r = printed_open(&p);
    (void)unused;
    t.buckets[0] = (struct bucket_settings){.name = "a", .copies = 1};
    t.buckets[1] =
        (struct bucket_settings){.name = "b", .enc = DSDN_FILE_XCHACHA, .copies = 2, .writer.name = "desk"};
    for (int i = 0; i < 2; i++) client_bucket_line(r, (struct bucket *)&t.buckets[i]);
    printed_close(&p, 0);
    assert_has(p.text, "public   1 copy\nb ");
    assert_has(p.text, "private  2 copies  written by desk\n");
    assert_string_equal(client_bucket_cipher(&t.buckets[1]), "xchacha");
    printed_free(&p);
}

INSTEAD(int, dsdn_carry_fd, (const struct dsdn_carry *carrier))
{
    (void)carrier;
    return 77;
}

INSTEAD(bool, waker_wait, (const struct waker *w, int fd, uint32_t ms))
{
    assert_true(w && fd == 77 && ms);
    t.napped_ms = ms;
    return false;
}

static void a_wait_sleeps_until_a_transfer_is_due(void **unused)
{
    (void)unused;
    for (t.due_in_ms = 0; t.due_in_ms < 30; t.due_in_ms += 7) {
        t.done_cnt = 0;
        succeeds(client_space_wait(space, NULL));
        assert_int_equal(t.napped_ms, t.due_in_ms < 20 ? t.due_in_ms : 20);
        assert_int_equal(t.done_cnt, 2);
    }
    rig_transfer(ALICE, rig_key(BOB), 1);
    assert_int_equal(t.applied_cnt, 1);
    assert_memory_equal(t.options.genesis, chain.log.genesis.hash, 32);
    assert_ptr_equal(t.remote_options.key, &space->key);
}

static void calls_of_the_space_are_repeated_after_again(void **unused)
{
    (void)unused;
    uint64_t units = 1;
    t.applies = true;
    fail_named("bucket_survey_run", DSDN_E_AGAIN);
    assert_true(!describe(t.buckets) && call_failed() && !*rig.notices);
    fail_named("space_list", DSDN_E_AGAIN);
    assert_true(!describe(NULL) && call_failed());
    printed_free(&p);
    fail_named("space_list", DSDN_E_AGAIN);
    assert_true(!FUND(0, .bytes = 1) && call_failed());
    fail_named("remote_withdraw", DSDN_E_AGAIN);
    assert_true(!client_space_withdraw(space, &units, no_error()) && call_failed());
    fail_named("remote_open", DSDN_E_IO);
    fails(IO, "remote_open", reopen(1, false));
}

static void fund_elsewhere(void)
{
    rig_transfer(BOB, space->key.public_key, TOKEN);
}

static void a_space_that_another_command_has_funded_gets_nothing_more(void **unused)
{
    (void)unused;
    rig.meanwhile = fund_elsewhere;
    succeeds(FUND(0, .bytes = 1));
    assert_int_equal(space_balance(), TOKEN);
}

static void a_space_without_an_account_is_known_by_its_lease_or_nonce(void **unused)
{
    (void)unused;
    struct dsdn_sign_key key;
    for (uint32_t number = 1; number <= 2; number++) {
        struct dsdn_table *table =
            &rig_state()->tables[number == 1 ? (int)dsdn_TABLE_lease : (int)dsdn_sys_TABLE_nonce];
        fails(USAGE, "", client_spaces_check_number(rig.client, number + CLIENT_SPACE_GAP, no_error()));
        bucket_space_key(&rig.client->key, number, &key);
        succeeds(dsdn_table_reserve(table, 1, no_error()));
        (void)dsdn_table_insert(table, key.public_key,
                                dsdn_key_hash(&rig_state()->hash_key, key.public_key, 32));
        succeeds(client_spaces_check_number(rig.client, number + CLIENT_SPACE_GAP, no_error()));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_writer_makes_a_directory_and_a_reader_prefers_the_gateways),
        TEST(any_progress_or_a_pause_restarts_the_timeout),
        TEST(a_flush_funds_the_space_and_waits_for_the_gateway),
        TEST(a_transfer_covers_the_spool_and_the_most_copies),
        TEST(a_short_account_pays_only_what_is_needed),
        TEST(an_overtaken_transfer_is_tried_three_times_and_a_withdrawal_once),
        TEST(a_quote_counts_packs_of_data_and_of_the_index),
        TEST(an_account_with_the_quoted_amount_funds_the_write),
        TEST(reports_have_each_figure_in_its_place),
        TEST(batches_of_one_time_are_told_apart_by_their_roots),
        TEST(a_wait_ends_with_any_change_and_the_state_is_live_on_either_layer),
        TEST(a_renewal_is_awaited_and_its_trouble_is_a_warning),
        TEST(a_space_that_cannot_be_used_gets_no_tokens),
        TEST(a_bucket_has_one_line_in_a_list),
        TEST(a_wait_sleeps_until_a_transfer_is_due),
        TEST(calls_of_the_space_are_repeated_after_again),
        TEST(a_space_that_another_command_has_funded_gets_nothing_more),
        TEST(a_space_without_an_account_is_known_by_its_lease_or_nonce),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
