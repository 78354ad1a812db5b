/* false_sequencer MODULE SEED [quorum]: a sequencer of the ledger in tests/e2e/notes that does not keep its
 * word.
 *
 * It writes genesis.json, the folder `days` with real proofs, and one line of JSON for each preconfirmation
 * to standard output.  That line says what was done: the `lie` in its batch, the `guise` in which the batch
 * was published, and whether the lie has `touched` this transaction.  What follows from that is for the test
 * to know. */
#include "tests/support/proof_chain.h"

#include "adapters/days/keep/writer.h"
#include "log/genesis.h"
#include "log/preconfirmation.h"
#include "products/ledger/module/ledger_module.h"
#include "statemachine/rules.h"
#include "views/modules/catalogue_load.h"

enum { START = 2, LAG = 4, WINDOW = 30, HEIGHTS_A_DAY = 12, HEIGHTS_MAX = 200, GROUP_MAX = 7 };
enum { WRITTEN = 0x1E01, ERASED = 0x1E02, NO_NOTE = 1 };

enum lie { HONEST, REORDER, DROP, INSERT, MISREPORT, LIES };
static const char *const lies[] = {"honest", "reorder", "drop", "insert", "misreport"};

enum guise { PLAIN, OTHER_KEY, OTHER_EPOCH, OTHER_PARENT, AT_THE_DEADLINE, NEWER_ORIGIN, STRANGER, GUISES };
static const char *const guises[] = {"plain",           "other_key",    "other_epoch", "other_parent",
                                     "at_the_deadline", "newer_origin", "stranger"};

struct transaction {
    uint8_t bytes[256], id[32];
    size_t len;
    uint32_t outcomes[2], event_cnt;
};

struct transactions {
    struct transaction list[GROUP_MAX + 1];
    uint32_t cnt;
};

static struct dsdn_error error = DSDN_ERROR_INIT;
static struct proof_chain *chain;
static struct dsdn_genesis genesis;
static struct dsdn_sign_key sequencers[2], user, stranger, quorum; /* the first two take turns */
static struct dsdn_batch_builder *builder;
static struct dsdn_header next;
static bool has_standby;
static uint64_t nonce, dice;

static void must(int rc)
{
    if (!rc) return;
    (void)fprintf(stderr, "false_sequencer: %s\n", error.message);
    exit(1);
}

static uint32_t below(uint32_t n)
{
    PROOF_CHAIN_MUST(n);
    dice = dice * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(dice >> 33) % n;
}

static const struct dsdn_sign_key *key_of_epoch(uint64_t epoch)
{
    return &sequencers[epoch % 2];
}

/* ---- transactions and their preconfirmations ---- */

/* Each event writes a note, or erases one that never exists.  So no outcome depends on the order. */
static struct transaction make_transaction(void)
{
    static const uint8_t written[] = {1, 'a', 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0},
                         erased[] = {1, 'b', 0, 0, 0, 0};
    struct transaction t = {.event_cnt = 1 + below(2)};
    struct dsdn_header header = {0};
    struct dsdn_view batch;
    struct dsdn_bundle bundle;
    dsdn_batch_builder_reset(builder);
    must(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, user.public_key, ++nonce, 0, &error));
    for (uint32_t i = 0; i < t.event_cnt; i++) {
        t.outcomes[i] = below(2) ? DSDN_PRECONDITION(NO_NOTE) : DSDN_OUTCOME_OK;
        must(t.outcomes[i] ? dsdn_batch_builder_event(builder, ERASED, 1, erased, sizeof erased, &error)
                           : dsdn_batch_builder_event(builder, WRITTEN, 1, written, sizeof written, &error));
    }
    must(dsdn_batch_builder_end(builder, genesis.hash, &user, &error));
    must(dsdn_batch_builder_finish(builder, &header, NULL, &batch, &error));
    const uint8_t *at = memcpy(t.bytes, batch.bytes + DSDN_BATCH_FIXED_LEN, t.len = header.body_len);
    must(dsdn_bundle_next(t.bytes, &at, t.bytes + t.len, &bundle, &error));
    dsdn_bundle_message(genesis.hash, &bundle, t.id);
    return t;
}

static void take_newest_origin(void)
{
    next.origin = proof_chain_origin(chain, chain->chain->head);
    next.time_ms = next.origin.time_ms;
    next.cursor = (struct dsdn_cursor){next.origin.height, DSDN_CURSOR_END};
}

static struct transactions open_batch(void)
{
    struct transactions open = {.cnt = 2 + below(GROUP_MAX - 1)};
    take_newest_origin();
    for (uint32_t i = 0; i < open.cnt; i++) open.list[i] = make_transaction();
    return open;
}

static bool are_equal(const struct transaction *a, const struct transaction *b)
{
    return dsdn_equal32(a->id, b->id) && memcmp(a->outcomes, b->outcomes, sizeof a->outcomes) == 0;
}

static void preconfirm(const struct dsdn_header *header, const struct dsdn_sign_key *key,
                       const struct transactions *said, const struct transactions *done, enum lie lie,
                       const char *guise)
{
    struct dsdn_preconfirmation_group group = {0};
    for (uint32_t i = 0; i < said->cnt; i++) {
        struct dsdn_preconfirmation_entry entry = {
            .bundle = i, .outcome_cnt = said->list[i].event_cnt, .outcomes = said->list[i].outcomes};
        memcpy(entry.transaction, said->list[i].id, 32);
        must(dsdn_preconfirmation_group_add(&group, &entry, &error));
    }
    must(dsdn_preconfirmation_group_sign(&group, header, LAG, key, &error));
    for (uint32_t i = 0; i < said->cnt; i++) {
        struct dsdn_preconfirmation p;
        struct dsdn_text t;
        dsdn_preconfirmation_group_get(&group, i, &p);
        dsdn_text_init(&t, 1 << 16, 0);
        dsdn_text_open(&t, '{');
        dsdn_text_member_string(&t, "lie", lies[lie]);
        dsdn_text_member_string(&t, "guise", guise);
        dsdn_text_key(&t, "touched");
        dsdn_text_bool(&t, i >= done->cnt || !are_equal(&said->list[i], &done->list[i]));
        dsdn_text_key(&t, "preconfirmation");
        dsdn_preconfirmation_write(&t, &p);
        dsdn_text_close(&t, '}');
        puts(t.bytes);
        dsdn_text_free(&t);
    }
    dsdn_preconfirmation_group_free(&group);
}

/* ---- batches ---- */

static void wait_heights(uint64_t cnt)
{
    proof_chain_grow(chain, chain->chain->head + cnt, 0, 0);
}

static void announce_standby(void)
{
    must(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, &error));
    must(dsdn_batch_builder_event(builder, DSDN_TYPE_SEQUENCER_CHANGED, 1,
                                  key_of_epoch(next.committee_epoch + 1)->public_key, 32, &error));
    must(dsdn_batch_builder_end(builder, NULL, NULL, &error));
    has_standby = true;
}

static void take_over(void)
{
    next.committee_epoch++;
    has_standby = false;
}

static void publish(const struct transactions *done, bool is_certified)
{
    const struct dsdn_sign_key *key = key_of_epoch(next.committee_epoch);
    uint8_t blob[4096] = "DSDC", digest[32], signature[64];
    struct dsdn_view batch;
    size_t len = 0;
    dsdn_batch_builder_reset(builder);
    for (uint32_t i = 0; i < done->cnt; i++)
        must(dsdn_batch_builder_bundle(builder, done->list[i].bytes, done->list[i].len, &error));
    if (!has_standby) announce_standby();
    memcpy(next.publisher, key->public_key, 32);
    must(dsdn_batch_builder_finish(builder, &next, key, &batch, &error));
    dsdn_batch_hash(batch.bytes, next.prev);
    if (is_certified) {
        dsdn_certificate_message(genesis.hash, 0, next.sequence, next.prev, digest);
        dsdn_sign(&quorum, digest, signature);
        len = 4 + dsdn_certificate_encode(0, (const uint8_t *[]){signature}, 1, blob + 4, 1024);
    }
    memcpy(blob + len, batch.bytes, batch.len);
    proof_chain_submit(chain, (struct dsdn_view){blob, len + batch.len});
    wait_heights(1);
    next.sequence++;
}

/* ---- what the sequencer does ---- */

static void tell_lie(enum lie lie, struct transactions *said, struct transactions *done)
{
    const uint32_t at = below(said->cnt), other = (at + 1 + below(said->cnt - 1)) % said->cnt;
    struct transaction *list = done->list;
    if (lie == REORDER) {
        list[at] = said->list[other];
        list[other] = said->list[at];
    } else if (lie == DROP) {
        memmove(&list[at], &list[at + 1], (--done->cnt - at) * sizeof *list);
    } else if (lie == INSERT) {
        memmove(&list[at + 1], &list[at], (done->cnt++ - at) * sizeof *list);
        list[at] = make_transaction();
    } else if (lie == MISREPORT) {
        said->list[at].outcomes[list[at].event_cnt - 1] ^= DSDN_PRECONDITION(NO_NOTE);
    }
}

static void play(enum lie lie, enum guise guise)
{
    struct transactions said = open_batch(), done = said;
    struct dsdn_header promised = next;
    tell_lie(lie, &said, &done);
    if (guise == OTHER_EPOCH) promised.committee_epoch -= 2;
    if (guise == OTHER_PARENT) promised.prev[0] ^= 1;
    preconfirm(&promised, guise == STRANGER ? &stranger : key_of_epoch(next.committee_epoch), &said, &done,
               lie, guises[guise]);
    if (guise == OTHER_KEY) take_over();
    wait_heights(guise == AT_THE_DEADLINE ? LAG : guise == NEWER_ORIGIN ? LAG - 1 : 0);
    take_newest_origin();
    if (guise == PLAIN && lie == HONEST) wait_heights(LAG - 1); /* the last height that counts */
    publish(&done, false);
}

static struct transactions preconfirm_honestly(const char *guise)
{
    const struct transactions said = open_batch();
    preconfirm(&next, key_of_epoch(next.committee_epoch), &said, &said, HONEST, guise);
    return said;
}

static void play_without_quorum(void)
{
    for (enum guise guise = 0; guise < GUISES; guise++)
        for (enum lie lie = 0; lie < LIES; lie++) play(lie, guise);
    preconfirm_honestly("never_posted");
    wait_heights(LAG + HEIGHTS_A_DAY);
    preconfirm_honestly("not_yet_posted");
}

static void play_with_quorum(void)
{
    struct transactions said = preconfirm_honestly("plain");
    publish(&said, false);

    said = preconfirm_honestly("rolled_back");
    const struct dsdn_header open = next;
    publish(&said, false);
    next = open;
    publish(&(struct transactions){.cnt = 0}, true);
    wait_heights(HEIGHTS_A_DAY);
}

/* ---- files ---- */

static size_t put_parameter(uint8_t *at, const char *name, uint64_t value)
{
    *at = (uint8_t)strlen(name);
    dsdn_store64(mempcpy(at + 1, name, *at), value);
    return 1u + *at + sizeof value;
}

static void found(const char *chain_id, bool has_quorum)
{
    static const uint8_t zero[32];
    uint8_t parameters[64];
    struct dsdn_buffer profile = {0};
    struct dsdn_text text;
    size_t len = put_parameter(parameters, "fork_window", WINDOW);
    len += put_parameter(parameters + len, "origin_lag_max", LAG);
    struct dsdn_ev_genesis_declared event = {
        .network_id = {(const uint8_t *)"notes", 5},
        .da_chain_id = {(const uint8_t *)chain_id, strlen(chain_id)},
        .da_namespace = chain->ns,
        .da_start = START,
        .da_start_hash = proof_chain_at(chain, START)->hash,
        .chain_profile = DSDN_PROFILE_DEVNET,
        .genesis_time = proof_chain_at(chain, START)->time_ms,
        .coordinator = key_of_epoch(0)->public_key,
        .quorum_members = {quorum.public_key, has_quorum, 32u * has_quorum},
        .quorum_threshold_pct = has_quorum ? 67 : 0,
        .params = {parameters, 2, (uint32_t)len},
        .tss_transcript = zero};
    must(dsdn_rules_found(catalogue_loaded(0), &event, &profile, &error));
    must(dsdn_genesis_encode(&genesis, &event, &error));
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 0);
    must(dsdn_genesis_write(&genesis, &text, &error));
    must(dsdn_io_write_file(&dsdn_io_system, "genesis.json", text.bytes, text.len, &error));
    memcpy(next.genesis, genesis.hash, 32);
    memcpy(next.prev, genesis.hash, 32);
    dsdn_text_free(&text);
    dsdn_buffer_free(&profile);
}

/* The heights of the last day, which is not complete, are left out. */
static void write_days(void)
{
    struct proof_store *store = proof_memory_new(HEIGHTS_MAX, 64 << 20);
    const struct days_writer_options options = {.dir = "days", .genesis = &genesis, .io = &dsdn_io_system};
    struct days_writer *writer;
    const struct day *written;
    for (uint64_t height = START; height <= chain->chain->head; height++) {
        const struct dsdn_da_height *h = proof_chain_at(chain, height);
        PROOF_CHAIN_MUST(store->ops->add(store, height, h->time_ms, h->proof, h->step));
    }
    must(days_writer_new(&options, &writer, &error));
    while (!days_writer_take(writer, store, NULL)) must(days_writer_put(writer, &written, &error));
    days_writer_free(writer);
    proof_store_close(store);
}

int main(int argc, char **argv)
{
    struct dsdn_sign_key *const keys[] = {&sequencers[0], &sequencers[1], &user, &stranger, &quorum};
    struct dsdn_devnet_config config = proof_chain_config();
    const bool has_quorum = argc > 3;
    builder = dsdn_batch_builder_new();
    if (argc < 3 || !builder) return 1;
    dice = strtoull(argv[2], NULL, 10);
    must(dsdn_sign_self_test(&error));
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        dsdn_sign_key_from_seed(keys[i], (const uint8_t[32]){(uint8_t)i});
    dsdn_rules_use(dsdn_ledger_module_load);
    must(catalogue_load(argv[1], &error));
    config.step_ms = 24 * 3600 * 1000 / HEIGHTS_A_DAY;
    chain = proof_chain_new(NULL, &config, HEIGHTS_MAX);
    wait_heights(START);
    found(config.chain_id, has_quorum);

    take_newest_origin();
    publish(&(struct transactions){.cnt = 0}, false);
    (has_quorum ? play_with_quorum : play_without_quorum)();
    write_days();
    dsdn_batch_builder_free(builder);
    dsdn_genesis_free(&genesis);
    proof_chain_free(chain);
    return 0;
}
