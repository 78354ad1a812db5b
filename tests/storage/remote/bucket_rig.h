/* bucket_rig.h: a space on a real ledger, with mock coordinators and nodes.  Each mock needs its --wrap. */
#ifndef DSDN_TESTS_STORAGE_REMOTE_BUCKET_RIG_H
#define DSDN_TESTS_STORAGE_REMOTE_BUCKET_RIG_H

#include "tests/support/newest.h"
#include "tests/support/host_says.h"
#include "tests/support/rent_util.h"

#include "log/chunk_tree.h"
#include "roles/gas/queries.h"
#include "products/storage/remote/bucket_remote.h"
#include "products/storage/remote/payer.h"
#include "services/host/submission.h"
#include "products/storage/buckets/commit.h"
#include "products/storage/files/format/format.h"

/* Rent is counted in seconds: one copy of up to 256 KiB costs a base unit for each. */
#define DAY    UINT64_C(86400)
#define GRACE  (7 * DAY)
#define ROW    UINT64_C(1000) /* the fee for one */
#define COMMIT (13 * ROW)     /* two packs of five rows each, their container, the head and the lease */
#define RICH   (500 * TOKEN)
#define MIB    (1u << 20)

enum { SPACE = 9, TRANSFERS_MAX = 64 };

static struct chain chain;
static struct follower follower;
static struct coordinators coordinators;
static struct remote *remote;
static const struct bucket_remote *calls;
static struct bucket_id bucket;
static struct dsdn_follow_status log_status;
static struct dsdn_error error;
static bool live;
static struct dsdn_client *transfer_client; /* with RIG_REAL_TRANSFERS */

static uint8_t sent[16384]; /* the newest transaction */
static size_t sent_len;
static enum submission_result response;

static struct {
    uint8_t node[32];
    uint32_t offset, len;
    bool others, stopped;
} transfers[TRANSFERS_MAX]; /* by id */
static uint32_t transfer_cnt;

/* ---- mocks ---- */

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    (void)f;
    *status = log_status;
}

INSTEAD(int, submission_start,
        (struct submission * s, struct coordinators *c, struct dsdn_view bundle, ERROR))
{
    (void)c, (void)why;
    s->call = (struct dsdn_http_call *)s;
    assert_true(bundle.len <= sizeof sent);
    memcpy(sent, bundle.bytes, sent_len = bundle.len);
    return DSDN_OK;
}

INSTEAD(enum submission_result, submission_poll, (struct submission * s))
{
    dsdn_fail(&s->error, DSDN_E_IO, "its response");
    return response;
}

INSTEAD(void, submission_end, (struct submission * s))
{
    s->call = NULL;
}

#ifndef RIG_REAL_TRANSFERS
INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id,
         ERROR))
{
    (void)c, (void)now_ms;
    int rc = call_fails("fetch", why);
    if (rc) return rc;
    *id = ++transfer_cnt;
    memcpy(transfers[*id].node, fetch->nodes, 32);
    transfers[*id].offset = fetch->offset;
    transfers[*id].len = fetch->len;
    return DSDN_OK;
}

INSTEAD(int, dsdn_client_push,
        (struct dsdn_client * c, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)now_ms;
    int rc = call_fails("push", why);
    if (rc) return rc;
    assert_true((*id = ++transfer_cnt) < TRANSFERS_MAX);
    memcpy(transfers[*id].node, push->node, 32);
    transfers[*id].offset = push->offer.index;
    transfers[*id].len = push->offer.size;
    transfers[*id].others = push->others;
    return DSDN_OK;
}

INSTEAD(void, dsdn_client_stop, (struct dsdn_client * c, dsdn_transfer_id id))
{
    (void)c;
    transfers[id].stopped = true;
}
#endif

/* ---- the rig ---- */

static inline bool is_live(void *self)
{
    (void)self;
    return live;
}

static inline void open_remote(uint32_t days, uint64_t gas_price)
{
    const struct remote_options options = {.follower = &follower,
                                           .transfers = transfer_client,
                                           .live = is_live,
                                           .key = &chain.keys[SPACE],
                                           .coordinators = &coordinators,
                                           .gas_price = gas_price,
                                           .days = days};
    remote_close(remote);
    assert_int_equal(remote_open(&options, &remote, NULL), 0);
    calls = remote_calls(remote);
}

static inline void set_balance(uint64_t units)
{
    struct dsdn_state *s = chain_state(&chain);
    dsdn_account_edit(s, dsdn_account_find(s, key_bytes(&chain, ALICE)))->balance +=
        chain_balance(&chain, SPACE) - units;
    dsdn_account_edit(s, dsdn_account_find(s, key_bytes(&chain, SPACE)))->balance = units;
}

static inline void open_network(uint8_t version)
{
    if (chain.log.engine) chain_close(&chain);
    rent_open(&chain, (struct chain_options){.version = version});
    chain.unchecked = true;
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 1000 * GRACE);
    chain_set(&chain, "row_fee", ROW);
    gives(OK, chain_transfer(&chain, ALICE, key_bytes(&chain, SPACE), RICH));
    follower.genesis = chain.log.genesis;
    bucket_id_of(&chain.keys[SPACE], "photos", &bucket);
    unix_ms = T0;
    sent_len = 0;
    open_remote(0, 0);
}

static inline int set_up(void **unused)
{
    (void)unused;
    ticks_ms = 1000000;
    coordinators.cnt = 1;
    response = SUBMISSION_ACCEPTED;
    live = true;
    transfer_cnt = 0;
    memset(transfers, 0, sizeof transfers);
    open_network(NEWEST_MAJOR);
    return 0;
}

static inline int tear_down(void **unused)
{
    (void)unused;
    remote_close(remote);
    remote = NULL;
    chain_close(&chain);
    chain.log.engine = NULL;
    return 0;
}

static inline struct dsdn_bundle sent_bundle(void)
{
    const uint8_t *at = sent;
    struct dsdn_bundle b;
    assert_int_equal(dsdn_bundle_next(sent, &at, sent + sent_len, &b, NULL), 0);
    return b;
}

/* Returns the names of the events that were sent.  The last one of kind `wanted` is decoded into *fields. */
static inline const char *read_sent(int wanted, void *fields)
{
    static char names[512];
    struct dsdn_frame frame = {.len = 0};
    if (!sent_len) return "";
    const struct dsdn_bundle b = sent_bundle();
    names[0] = 0;
    for (const uint8_t *at = b.events; at < b.events + b.events_len;) {
        assert_int_equal(dsdn_frame_next(b.events, &at, b.events + b.events_len, &frame, NULL), 0);
        int event = dsdn_event_find(&dsdn_event_table, frame.type);
        const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
        (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", *names ? " " : "",
                       desc->name);
        if (event == wanted)
            assert_int_equal(dsdn_event_decode(desc, frame.version, frame.payload, frame.len, fields, NULL),
                             0);
    }
    return names;
}

#define assert_sent(names) assert_string_equal(read_sent(-1, NULL), names)

static inline uint64_t sent_rent(void)
{
    struct dsdn_ev_rent_paid e = {.amount = {0, 0}};
    (void)read_sent(dsdn_EVENT_rent_paid, &e);
    return e.amount.units;
}

static inline int submitted(void)
{
    return calls->submitted(calls->self, &error);
}

/* The log takes the transaction that was sent.  Returns what the space then hears. */
static inline int include(void)
{
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, sent, sent_len, NULL), 0);
    chain_at(&chain, unix_ms);
    remote_applied(remote, &chain.log.prepared);
    sent_len = 0;
    return submitted();
}

static inline struct remote_change pack_of(uint64_t id, uint32_t size, uint8_t copies)
{
    struct remote_change c = {.action = REMOTE_DECLARE,
                              .bucket = bucket,
                              .pack = id,
                              .size = size,
                              .copies = copies,
                              .enc = DSDN_FILE_AES};
    made_key((uint32_t)id, c.content);
    made_key((uint32_t)id + 1, c.leaf_root);
    return c;
}

static inline struct remote_change deletion_of(uint64_t id)
{
    return (struct remote_change){.action = REMOTE_DELETE, .bucket = bucket, .pack = id};
}

static inline struct remote_change move_to(uint8_t root)
{
    return (struct remote_change){.action = REMOTE_MOVE, .bucket = bucket, .root = {root}};
}

#define CHANGES(...)                                                                                         \
    (const struct remote_change[])                                                                           \
    {                                                                                                        \
        __VA_ARGS__                                                                                          \
    }
#define submit_changes(...)                                                                                  \
    calls->submit(calls->self, CHANGES(__VA_ARGS__),                                                         \
                  sizeof(CHANGES(__VA_ARGS__)) / sizeof(struct remote_change), &error)
#define write_changes(...) assert_int_equal(submit_changes(__VA_ARGS__) || include(), 0)

static inline struct remote_status status_now(void)
{
    struct remote_status status;
    remote_status(remote, &status);
    return status;
}

/* The space has one copy of a file, and so much in its lease. */
static inline void store_a_file(uint64_t units)
{
    struct file file;
    gives(OK, rent_pay(&chain, ALICE, SPACE, units));
    file_store(&chain, &file, SPACE, 1, 1);
}

/* Stores a file whose lease ends with its funds, as if the log had seen its arrears begin.  Returns that time. */
static inline uint64_t end_of_a_lease_in_arrears(void)
{
    struct dsdn_state *s = chain_state(&chain);
    store_a_file(10 * DAY);
    unix_ms = T0 + 1000 * (10 * DAY - GRACE + 1);
    dsdn_lease_edit(s, dsdn_lease_find(s, bucket.owner))->arrears_end_ms = 1;
    return T0 + 10000 * DAY;
}

static inline uint64_t renewal_after(uint64_t seconds)
{
    unix_ms = T0 + 1000 * seconds;
    sent_len = 0;
    remote_renew(remote);
    (void)remote_turn(remote, ticks_ms);
    return sent_rent();
}

static inline bool end_transfer(dsdn_transfer_id id, int code)
{
    const struct dsdn_error why = {.code = code, .message = "the node's reason"};
    return remote_take(remote, &(struct dsdn_client_out){
                                   .what = DSDN_CLIENT_DONE, .transfer = id, .code = code, .error = &why});
}

/* Declares pack 1 with one copy, and has a node prove it. */
static inline void store_a_pack(void)
{
    struct remote_change change = pack_of(1, FILE_SIZE, 1);
    struct file file;
    uint8_t name[32];
    file_make(&file, SPACE, 1);
    memcpy(change.leaf_root, file.hash, 32);
    write_changes(change);
    bucket_container_name(&bucket, 1, name);
    file.row =
        dsdn_query_chunk(chain_state(&chain), dsdn_query_object(chain_state(&chain), bucket.owner, name), 1);
    memcpy(file.key, dsdn_chunk_at(chain_state(&chain), file.row)->chunk, 32);
    assert_int_equal(file_place(&chain, &file), 1);
    dsdn_chunk_edit(chain_state(&chain), file.row)->size = 2 * DSDN_LEAF_BYTES + 5;
    (void)remote_turn(remote, ticks_ms);
}

static inline int begin_push(struct remote_push *push, uint64_t pack, uint32_t len)
{
    (void)remote_turn(remote, ticks_ms);
    *push = (struct remote_push){.bucket = bucket, .pack = pack, .bytes = {sent, len}};
    calls->push(calls->self, push);
    return push->code;
}

#endif
