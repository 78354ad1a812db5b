/* Verifying an archive or a data directory with Celestia proofs: one pass reports what two passes report. */
#include "tests/support/proof_chain.h"

#include "tests/audit/commands/rig.h"
#include "tests/support/sign_randomly.h"

#include "adapters/days/proof_files.h"
#include "statemachine/follow.h"

#include <sqlite3.h>

enum { START = 2, LENGTH = 22, WINDOW = 6, ATTEST_EVERY = 4, AFTERWARDS = WINDOW + 2 };

/* ---- a network ---- */

/* Batch s is posted at a height of its own.  Zero means none. */
struct history {
    unsigned length;
    unsigned failover, lost; /* the batch `failover` displaces so many of the old sequencer's */
    unsigned false_root;     /* this batch declares one; it must be 2 modulo ATTEST_EVERY */
    bool lost_false_root;    /* the displaced batches do */
    unsigned idle;           /* heights after each batch */
};

static struct {
    struct proof_chain *chain;
    struct dsdn_genesis genesis;
    struct dsdn_sign_key members[3];
    struct dsdn_buffer batches[LENGTH], certificate;
    uint64_t heights[LENGTH], head;
    uint8_t roots[LENGTH][32];
    struct history history;
    char pin[96]; /* the head, for --trusted-header */
} net;

static void begin_batch(struct log *l)
{
    l->next.origin = proof_chain_origin(net.chain, net.chain->chain->head);
    l->next.time_ms = l->next.origin.time_ms;
}

static void post(struct dsdn_view blob)
{
    proof_chain_submit(net.chain, blob);
    proof_chain_produce(net.chain);
}

/* Different branches get different numbers of transactions. */
static void post_batch(struct log *l, unsigned transactions, bool false_root, uint8_t roots[][32])
{
    struct dsdn_roots state;
    uint64_t s = l->next.sequence;
    begin_batch(l);
    l->next.cursor = (struct dsdn_cursor){l->next.origin.height, DSDN_CURSOR_END};
    for (unsigned i = 0; i < transactions; i++) add_transaction(l, (uint8_t)(1 + i), s + 1);
    if (s % ATTEST_EVERY == 2) add_declaration(l, s - 2, hex(false_root ? l->genesis.hash : roots[s - 2]));
    log_apply(l);
    log_must(l, dsdn_engine_root(l->engine, 1, &state, NULL));
    memcpy(roots[s], state.state, 32);
    post((struct dsdn_view){l->batch, l->batch_len});
}

static void apply_bytes(struct log *l, const uint8_t *bytes, size_t len)
{
    log_must(l, dsdn_prepare(&l->prepared, l->catalogue, dsdn_engine_seed(l->engine), bytes, len, &l->error));
    log_must(l, dsdn_engine_judge(l->engine, &l->prepared, &dsdn_certificate_verified, &l->error));
    log_must(l, dsdn_engine_apply(l->engine, &l->prepared, &l->error));
    log_begin(l);
}

static void post_lost_branch(const struct history *h)
{
    struct log l;
    uint8_t roots[2 * LENGTH][32];
    memcpy(roots, net.roots, sizeof net.roots);
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &net.genesis});
    for (unsigned s = 0; s < h->failover; s++) apply_bytes(&l, net.batches[s].bytes, net.batches[s].len);
    for (unsigned i = 0; i < h->lost; i++) post_batch(&l, 4, h->lost_false_root, roots);
    log_close(&l);
}

static void post_failover(struct log *l, struct dsdn_buffer *kept)
{
    struct dsdn_view batch;
    struct dsdn_roots state;
    struct dsdn_buffer blob = {0};
    uint8_t digest[32], signatures[3][64], certificate[1024];
    const uint8_t *given[3] = {signatures[0], signatures[1], signatures[2]};
    uint64_t s = l->next.sequence;
    l->authority = key_of(201);
    begin_batch(l);
    memset(l->next.publisher, 0, 32);
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(l, dsdn_EVENT_authority_replaced, 1, &(struct dsdn_ev_authority_replaced){.publisher = l->authority.public_key});
    log_end(l);
    log_must(l, dsdn_batch_builder_finish(l->builder, &l->next, NULL, &batch, &l->error));
    log_must(l, dsdn_buffer_add(kept, batch.bytes, batch.len, NULL));
    apply_bytes(l, kept->bytes, kept->len);
    log_must(l, dsdn_engine_root(l->engine, 1, &state, NULL));
    memcpy(net.roots[s], state.state, 32);
    dsdn_certificate_message(net.genesis.hash, 0, s, l->prepared.batch.hash, digest);
    for (unsigned i = 0; i < 3; i++) dsdn_sign(&net.members[i], digest, signatures[i]);
    size_t len = dsdn_certificate_encode(0, given, 3, certificate, sizeof certificate);
    assert_false(dsdn_buffer_add(&net.certificate, certificate, len, NULL) || dsdn_buffer_add(&blob, (const uint8_t *)"DSDC", 4, NULL) ||
                 dsdn_buffer_add(&blob, certificate, len, NULL) || dsdn_buffer_add(&blob, kept->bytes, kept->len, NULL));
    post((struct dsdn_view){blob.bytes, blob.len});
    dsdn_buffer_free(&blob);
}

static void close_network(void)
{
    for (unsigned s = 0; s < LENGTH; s++) dsdn_buffer_free(&net.batches[s]);
    dsdn_buffer_free(&net.certificate);
    dsdn_genesis_free(&net.genesis);
    proof_chain_free(net.chain);
    memset(&net, 0, sizeof net);
}

static const char *header_at(uint64_t height)
{
    return formatted("%u:%.64s", (unsigned)height, hex(proof_chain_at(net.chain, height)->hash));
}

/* Writes the file "genesis". */
static void open_network(struct history h)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct log l;
    close_network();
    if (!h.length) h.length = LENGTH;
    net.history = h;
    net.chain = proof_chain_new(NULL, &config, 100000);
    proof_chain_grow(net.chain, START, 0, 0);
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .members = 3, .parameters = {{"attest_every", ATTEST_EVERY}, {"fork_window", WINDOW}}});
    struct dsdn_ev_genesis_declared g = l.genesis.event;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)config.chain_id, strlen(config.chain_id)};
    g.da_namespace = net.chain->ns;
    g.da_start = START;
    g.da_start_hash = proof_chain_at(net.chain, START)->hash;
    log_must(&l, dsdn_genesis_encode(&net.genesis, &g, &l.error));
    memcpy(net.members, l.members, sizeof net.members);
    log_close(&l);
    write_genesis(&net.genesis, "genesis");
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &net.genesis});
    for (unsigned s = 0; s < h.length; s++) {
        if (h.failover && s == h.failover) {
            post_lost_branch(&h);
            post_failover(&l, &net.batches[s]);
        } else {
            post_batch(&l, 1 + s % 3, h.false_root == s, net.roots);
            log_must(&l, dsdn_buffer_add(&net.batches[s], l.batch, l.batch_len, NULL));
        }
        net.heights[s] = net.chain->chain->head;
        proof_chain_grow(net.chain, net.heights[s] + h.idle, 0, 0);
    }
    log_close(&l);
    net.head = net.chain->chain->head + AFTERWARDS;
    proof_chain_grow(net.chain, net.head, 0, 0);
    (void)snprintf(net.pin, sizeof net.pin, "%s", header_at(net.head));
}

/* ---- what is kept of it ---- */

/* Zero means that nothing is wrong. */
struct kept {
    uint64_t first, last, without; /* heights whose proofs are there */
    uint64_t false_proof;          /* a height */
    unsigned lacking;              /* batches at the end */
    unsigned resigned;             /* this batch has a false signature */
    bool without_certificate;
};

static bool proof_of(const struct kept *k, uint64_t height, struct dsdn_buffer *proof)
{
    struct dsdn_view whole = proof_chain_at(net.chain, height)->proof;
    proof->len = 0;
    assert_int_equal(dsdn_buffer_add(proof, whole.bytes, whole.len, NULL), DSDN_OK);
    proof->bytes[proof->len - 1] ^= height == k->false_proof;
    return height >= k->first && (!k->last || height <= k->last) && height != k->without;
}

static void write_archive(const char *name, struct kept k)
{
    const struct dsdn_archive_options options = {.genesis = {net.genesis.bytes, net.genesis.len}};
    struct dsdn_archive_writer *w;
    struct dsdn_buffer proof = {0};
    (void)unlink(name);
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, name, &options, &w, NULL), DSDN_OK);
    for (uint64_t height = START; height <= net.head; height++)
        if (proof_of(&k, height, &proof))
            assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, height, proof.bytes, proof.len, NULL), DSDN_OK);
    if (net.certificate.len && !k.without_certificate)
        assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_CERTIFICATE, net.history.failover, net.certificate.bytes, net.certificate.len, NULL), DSDN_OK);
    for (unsigned s = 0; s < net.history.length - k.lacking; s++) {
        struct dsdn_buffer *batch = &net.batches[s];
        batch->bytes[DSDN_HEADER_LEN] ^= s && s == k.resigned;
        assert_int_equal(dsdn_archive_append(w, batch->bytes, batch->len, NULL), DSDN_OK);
        batch->bytes[DSDN_HEADER_LEN] ^= s && s == k.resigned;
    }
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    dsdn_buffer_free(&proof);
}

/* Every proof has its step. */
static void write_proofs(struct kept k)
{
    struct proof_store *store;
    struct dsdn_buffer proof = {0};
    struct path dir = sub(&work, "data/proofs");
    if (exists(dir.text)) scratch_remove(&dir);
    assert_int_equal(proof_files_open(&(struct proof_files_options){.dir = "data/proofs"}, &store, NULL), DSDN_OK);
    for (uint64_t height = START; height <= net.head; height++) {
        const struct dsdn_da_height *h = proof_chain_at(net.chain, height);
        if (proof_of(&k, height, &proof)) assert_true(store->ops->add(store, height, h->time_ms, (struct dsdn_view){proof.bytes, proof.len}, h->step));
    }
    proof_store_close(store);
    dsdn_buffer_free(&proof);
}

/* Writes the directory "data". */
static void write_directory(struct kept k)
{
    struct path dir = sub(&work, "data");
    if (exists(dir.text)) scratch_remove(&dir);
    assert_int_equal(mkdir("data", 0777), 0);
    write_archive("batches", k);
    succeeds(audit_export, ON("batches", .output = "data/log/"));
    write_proofs(k);
}

/* ---- comparing ---- */

#define VERIFYING(source, ...) ON(source, .verify = true, .json = true, .verbose = true, .force = true, __VA_ARGS__)
#define ARCHIVE(...)           VERIFYING("archive", .genesis = "genesis", .trusted_header = net.pin, __VA_ARGS__)
#define DIRECTORY(...)         VERIFYING("data", .genesis = "genesis", __VA_ARGS__)

static uint64_t applications(void)
{
    assert_non_null(member("batches_applied"));
    return (uint64_t)json_integer_value(member("batches_applied"));
}

static json_t *steady(void)
{
    json_t *report = steady_report();
    json_t *parts[] = {report, json_object_get(report, "run")};
    static const char *const measured[] = {"seconds", "events_per_second", "peak_rss_bytes", "batches_applied", "apply_cpu_seconds"};
    for (size_t i = 0; i < 2 * COUNT(measured); i++) json_object_del(parts[i % 2], measured[i / 2]);
    const char *again = json_string_value(json_object_get(report, "check_again"));
    const char *from = again ? strstr(again, " --from seq:0") : NULL;
    if (from) json_object_set_new(report, "check_again", json_sprintf("%.*s%s", (int)(from - again), again, from + strlen(" --from seq:0")));
    return report;
}

/* --from makes a run replay the log by itself.  Returns the status; the output is that of the one pass. */
static int both_ways(command *function, struct audit_options o)
{
    struct audit_options twice = o;
    twice.from = "seq:0";
    if (o.events_out) twice.events_out = "lines-of-two";
    int rc = run(function, twice);
    json_t *expected = steady();
    char *err = strdup(last.err);
    assert_int_equal(run(function, o), rc);
    json_t *got = steady();
    if (!json_equal(got, expected)) fail_msg("one pass:\n%s\ntwo:\n%s", last.out, json_dumps(expected, JSON_COMPACT));
    assert_string_equal(last.err, err);
    if (o.events_out) assert_true(same_files(o.events_out, twice.events_out));
    json_decref(got);
    json_decref(expected);
    free(err);
    return rc;
}

static void is_canonical(void)
{
    has_string("assurance", "canonical");
    has_string("root", hex(net.roots[net.history.length - 1]));
    has_number("batches", net.history.length);
}

/* The database has the events of the canonical log, and no others. */
static void exports_canonical(struct audit_options o)
{
    sqlite3 *database;
    sqlite3_stmt *count;
    o.output = "audit.db";
    o.format = "sqlite";
    o.force = true;
    succeeds(audit_export, o);
    is_canonical();
    assert_int_equal(sqlite3_open(o.output, &database), SQLITE_OK);
    assert_int_equal(sqlite3_prepare_v2(database, "SELECT count(*) FROM events", -1, &count, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(count), SQLITE_ROW);
    assert_int_equal(sqlite3_column_int64(count, 0), json_integer_value(member("events")));
    sqlite3_finalize(count);
    sqlite3_close(database);
}

/* ---- archives ---- */

static void each_batch_is_applied_once(void **state)
{
    (void)state;
    open_network((struct history){0});
    write_archive("archive", (struct kept){0});
    const struct audit_options ways[] = {
        ARCHIVE(.jobs = 1),
        ARCHIVE(.jobs = 3, .fingerprint = true, .root_every = 3, .events_out = "lines"),
        ARCHIVE(.receipts = true),
        ARCHIVE(.reexecute = true, .objects = "tmp"),
        ARCHIVE(.state = "state"),
    };
    for (size_t i = 0; i < COUNT(ways); i++) {
        assert_int_equal(both_ways(audit_replay, ways[i]), DSDN_OK);
        is_canonical();
        has_number("verified.attestations", 5);
        assert_int_equal(applications(), LENGTH);
    }
    assert_false(exists("state"));
    assert_int_equal(count_of(file_text("lines"), "\n"), LENGTH + LENGTH / 3);
    assert_int_equal(both_ways(audit_report, ARCHIVE(.quiet = true)), DSDN_OK);
    has_number("run.batches_applied", LENGTH);
    assert_int_equal(both_ways(audit_replay, ARCHIVE(.to = formatted("height:%u", (unsigned)net.heights[9]))), DSDN_OK);
    assert_int_equal(applications(), 10);
    succeeds(audit_replay, ARCHIVE(.from = "seq:0"));
    assert_int_equal(applications(), 2 * LENGTH);
}

static void what_was_rolled_back_is_not_reported(void **state)
{
    static const struct history forks[] = {
        {.failover = 3, .lost = 1},
        {.failover = 7, .lost = 5},               /* takes back a root and its declaration */
        {.length = 12, .failover = 11, .lost = 4} /* the log ends below the lost branch */
    };
    (void)state;
    for (size_t i = 0; i < COUNT(forks); i++) {
        open_network(forks[i]);
        write_archive("archive", (struct kept){0});
        assert_int_equal(both_ways(audit_replay, ARCHIVE(.fingerprint = true, .root_every = 3, .events_out = "lines")), DSDN_OK);
        is_canonical();
        assert_int_equal(applications(), net.history.length + forks[i].lost);
        assert_int_equal(both_ways(audit_replay, ARCHIVE(.receipts = true)), DSDN_OK);
        assert_int_equal(both_ways(audit_report, ARCHIVE(.quiet = true)), DSDN_OK);
        exports_canonical(ARCHIVE(.quiet = true));
    }
    open_network((struct history){.failover = 7, .lost = 5, .lost_false_root = true});
    write_archive("archive", (struct kept){0});
    assert_int_equal(both_ways(audit_replay, ARCHIVE(.events_out = "lines")), DSDN_OK);
    is_canonical();
}

static void faults_are_those_of_a_replay(void **state)
{
    static const struct {
        struct history history;
        struct kept kept;
        uint64_t pin;
        int code;
        const char *why;
        uint64_t applications; /* 0: any number */
        const char *require;
    } rows[] = {
        {{.false_root = 10}, {0}, 0, DSDN_E_ROOT, "after batch 8 differs", 0, NULL},
        {{.false_root = 10}, {.resigned = 15}, 0, DSDN_E_CHAIN, "differs from the canonical batch", 0, NULL},
        {{.failover = 7, .lost = 2}, {.resigned = 8}, 0, DSDN_E_CHAIN, "differs from the canonical batch", 0, NULL},
        {{0}, {.false_proof = 9}, 0, DSDN_E_PROOF, "height 9", 0, NULL},
        {{0}, {.lacking = 3}, 0, DSDN_OK, "batches 0 to 21 are the network's canonical log", LENGTH, NULL},
        {{0}, {.last = 12}, 12, DSDN_OK, "batches 0 to 9 are the network's canonical log", 10, NULL},
        {{0}, {.last = 12}, 12, DSDN_OK, "batches 0 to 21 are intact and signed", LENGTH, "authorised"},
        {{0}, {.last = 12, .resigned = 15}, 12, DSDN_OK, "batches 0 to 9 are", 10, NULL},
        {{0}, {.last = 12, .resigned = 15}, 12, DSDN_E_SIGNATURE, "", 15, "authorised"},
        {{.false_root = 14}, {.last = 12}, 12, DSDN_E_ROOT, "after batch 12 differs", LENGTH, "authorised"},
        {{0}, {0}, 12, DSDN_OK, "\"from\":10,\"batches\":12,\"left_out\":true,\"why\":\"heights 13 to", 0, NULL},
        {{0}, {.false_proof = 15}, 12, DSDN_OK, "\"from\":10,\"batches\":12,\"left_out\":true,\"why\":\"heights 13 to", 0, NULL},
        {{0}, {.without = 12}, 0, DSDN_E_INCOMPLETE, "height 12 has no proof", 0, NULL},
        {{.failover = 3, .lost = 1}, {.last = 12, .without_certificate = true}, 12, DSDN_E_INCOMPLETE, "lacks the quorum certificate", 0, "authorised"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        open_network(rows[i].history);
        write_archive("archive", rows[i].kept);
        if (rows[i].pin) (void)snprintf(net.pin, sizeof net.pin, "%s", header_at(rows[i].pin));
        assert_int_equal(both_ways(audit_replay, ARCHIVE(.max_errors = 3, .root_every = 2, .events_out = "lines", .require = rows[i].require)), rows[i].code);
        check_text(rows[i].code ? last.error.message : last.out, rows[i].why, true, __FILE__, __LINE__);
        if (rows[i].applications) assert_int_equal(applications(), rows[i].applications);
    }
}

/* ---- data directories ---- */

static void a_directory_of_the_named_network_is_canonical(void **state)
{
    (void)state;
    open_network((struct history){.failover = 7, .lost = 2});
    write_directory((struct kept){0});
    assert_int_equal(both_ways(audit_replay, DIRECTORY(.require = "canonical")), DSDN_OK);
    exports_canonical(DIRECTORY(.quiet = true));
    succeeds(audit_replay, DIRECTORY(.quiet = true));
    is_canonical();
    assert_int_equal(applications(), LENGTH + 2);
    has_string("anchor.source", "pinned");
    assert_null(member("unproven"));
    fails(audit_replay, DIRECTORY(.genesis = NULL), DSDN_E_INCOMPLETE, "pass its --genesis");
    has_string("assurance", "authorised");
    fails(audit_replay, DIRECTORY(.trusted_header = "9:" ZEROS), DSDN_E_CHAIN, "not the trusted one");
    fails(audit_replay, DIRECTORY(.trusted_header = "node", .require = "included"), DSDN_E_INCOMPLETE, "pass --trusted-header");
    succeeds(audit_replay, VERIFYING("data/log", .genesis = "genesis"));
    is_canonical();
    succeeds(audit_replay, DIRECTORY(.from = "seq:5"));
    has_string("assurance", "canonical");
    succeeds(audit_replay, DIRECTORY(.to = "seq:5"));
    has_string("assurance", "canonical");
    has_string("root", hex(net.roots[5]));
}

static void batches_beyond_the_proofs_count_only_if_signatures_are_enough(void **state)
{
    static const struct {
        struct kept kept;
        unsigned canonical;
        const char *why;
    } rows[] = {
        {{.last = 12}, 10, "the proofs cover heights 2 to 12, which contain only 10 batches"},
        {{.without = 12}, 9, "height 12 has no proof"},
        {{.first = 12}, 0, "the proofs start at height 12, but the log starts at height 2"},
    };
    (void)state;
    open_network((struct history){0});
    for (size_t i = 0; i < COUNT(rows); i++) {
        write_directory(rows[i].kept);
        succeeds(audit_replay, DIRECTORY(.require = "authorised", .expect_root = hex(net.roots[LENGTH - 1])));
        has_string("assurance", "authorised");
        has("complete", "true");
        has_number("unproven.from", rows[i].canonical);
        has("unproven.left_out", "false");
        says(rows[i].why);
        assert_int_equal(applications(), LENGTH);
        assert_int_equal(both_ways(audit_replay, DIRECTORY(.quiet = true)), rows[i].canonical ? DSDN_OK : DSDN_E_INCOMPLETE);
        check_text(rows[i].canonical ? last.out : last.error.message, rows[i].why, true, __FILE__, __LINE__);
        assert_int_equal(run(audit_replay, DIRECTORY(.to = "seq:8")), rows[i].canonical ? DSDN_OK : DSDN_E_INCOMPLETE);
        if (!rows[i].canonical) continue;
        succeeds(audit_replay, DIRECTORY(.json = false, .expect_root = hex(net.roots[rows[i].canonical - 1])));
        says("assurance:    canonical");
        says(formatted("unproven:     %u batches from batch %u on left out", LENGTH - rows[i].canonical, rows[i].canonical));
    }
    write_directory((struct kept){.lacking = 2});
    succeeds(audit_replay, DIRECTORY(.quiet = true));
    is_canonical();
    assert_int_equal(setenv("TMPDIR", "nowhere", 1), 0);
    fails(audit_replay, DIRECTORY(.quiet = true), DSDN_E_NOT_FOUND, "cannot create a temporary directory");
    succeeds(audit_replay, DIRECTORY(.require = "authorised"));
    says("cannot create a temporary directory");
    assert_int_equal(setenv("TMPDIR", sub(&work, "tmp").text, 1), 0);

    /* The failover is in the log, and its proof is still to come. */
    open_network((struct history){.failover = 7, .lost = 3});
    write_directory((struct kept){.last = net.heights[7] - 1});
    succeeds(audit_replay, DIRECTORY(.quiet = true));
    has_number("unproven.from", 7);
}

static void a_batch_that_was_signed_again_is_the_same_batch(void **state)
{
    const struct dsdn_sign_key authority = key_of(200);
    (void)state;
    open_network((struct history){.failover = 7, .lost = 2}); /* whose rollback reads earlier batches again */
    for (unsigned s = 1; s < 7; s++) sign_batch_again(&authority, net.batches[s].bytes);
    write_archive("archive", (struct kept){0});
    assert_int_equal(both_ways(audit_replay, ARCHIVE(.quiet = true)), DSDN_OK);
    is_canonical();
    write_directory((struct kept){0});
    succeeds(audit_replay, DIRECTORY(.quiet = true));
    is_canonical();
}

static void a_directory_fails_if_it_contradicts_its_proofs(void **state)
{
    (void)state;
    open_network((struct history){0});
    write_directory((struct kept){.false_proof = 9});
    fails(audit_replay, DIRECTORY(.quiet = true), DSDN_E_PROOF, "height 9");
    write_directory((struct kept){.resigned = 15});
    fails(audit_replay, DIRECTORY(.quiet = true), DSDN_E_CHAIN, "differs from the canonical batch");
    write_directory((struct kept){.last = 12, .resigned = 15});
    fails(audit_replay, DIRECTORY(.require = "authorised"), DSDN_E_SIGNATURE, "");

    /* The sequencer has kept a well-signed log that Celestia has replaced. */
    write_directory((struct kept){.lacking = LENGTH - 9});
    write_archive("signed", (struct kept){.first = UINT64_MAX, .lacking = LENGTH - 9});
    open_network((struct history){.failover = 7, .lost = 1});
    write_proofs((struct kept){0});
    succeeds(audit_replay, VERIFYING("signed", .require = "authorised"));
    fails(audit_replay, VERIFYING("data/log", .require = "authorised"), DSDN_E_CHAIN, "differs from the canonical batch");
    fails(audit_replay, DIRECTORY(.quiet = true), DSDN_E_CHAIN, "differs from the canonical batch");
    has_number("findings.0.position.seq", 7);
    has_string("assurance", "none");
}

static void an_export_has_the_proofs_of_the_directory(void **state)
{
    const struct audit_options export = ON("data", .output = "exported", .force = true);
    const struct path proofs = sub(&work, "data/proofs");
    (void)state;
    open_network((struct history){.failover = 7, .lost = 2});
    write_directory((struct kept){0});
    succeeds(audit_export, export);
    notes(formatted("Celestia proofs of %u heights", (unsigned)(net.head + 1 - START)));
    succeeds(audit_export, ON("exported", .output = "copied"));
    succeeds(audit_replay, VERIFYING("copied", .genesis = "genesis"));
    is_canonical();
    assert_int_equal(applications(), LENGTH + 2);
    fails(audit_replay, VERIFYING("exported", .quiet = true), DSDN_E_INCOMPLETE, "pass its --genesis");
    has_string("assurance", "authorised");

    write_proofs((struct kept){.last = net.heights[12]});
    succeeds(audit_export, export);
    succeeds(audit_replay, VERIFYING("exported", .genesis = "genesis"));
    has_number("batches", 13);
    has_number("unproven.batches", LENGTH - 13);
    write_proofs((struct kept){.false_proof = 9});
    succeeds(audit_export, export);
    fails(audit_replay, VERIFYING("exported", .genesis = "genesis"), DSDN_E_PROOF, "height 9");

    write_proofs((struct kept){.first = START + 1});
    succeeds(audit_export, export);
    scratch_remove(&proofs);
    succeeds(audit_export, ON("data", .output = "plain"));
    assert_true(same_files("exported", "plain"));
}

static int close_all(void **state)
{
    close_network();
    return rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_batch_is_applied_once),
        cmocka_unit_test(what_was_rolled_back_is_not_reported),
        cmocka_unit_test(faults_are_those_of_a_replay),
        cmocka_unit_test(a_directory_of_the_named_network_is_canonical),
        cmocka_unit_test(batches_beyond_the_proofs_count_only_if_signatures_are_enough),
        cmocka_unit_test(a_batch_that_was_signed_again_is_the_same_batch),
        cmocka_unit_test(a_directory_fails_if_it_contradicts_its_proofs),
        cmocka_unit_test(an_export_has_the_proofs_of_the_directory),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, rig_open, close_all);
}
