/* history_rig.h: one network's history on a chain with real headers and proofs, offered up to any height as
 * every kind of source.  The Celestia node and the web server are real; only the links to peers are not.
 *
 * Every height has a batch, a day has twelve heights, and one failover displaces three batches. */
#ifndef DSDN_TESTS_AUDIT_HISTORY_RIG_H
#define DSDN_TESTS_AUDIT_HISTORY_RIG_H

#include "tests/support/proof_chain.h"

#include "tests/audit/odd_mirror.h"

#include "adapters/days/keep/writer.h"
#include "adapters/devnet/server.h"
#include "products/audit/heights/peers/peers.h"
#include "net/clock.h"
#include "adapters/days/proof_files.h"
#include "tests/support/fail_call.h"

enum { START = 2, TOP = 56, STEP_MS = 7200000, WINDOW = 5, ATTEST_EVERY = 4, DISPLACED = 3, VALIDATORS = 4 };
enum flaw { HONEST, DOUBLE_SIGNATURE, INVALID_BATCH, VALIDATOR_ROOT, SEQUENCER_ROOT, FORGERY, FLAWS };
enum kind { NODE, PEERS, DAYS, DAYS_URL, RECORDING, DATA, ARCHIVE, LOG, KINDS };

struct history {
    enum flaw flaw;
    unsigned flawed;   /* this batch, which is 2 modulo ATTEST_EVERY */
    unsigned failover; /* this one, which is 3 modulo ATTEST_EVERY */
};

static unsigned posting_delay; /* heights that a batch takes to reach the chain, besides the usual one */
static bool off_interval;      /* VALIDATOR_ROOT names a batch whose root no audit expects */

static struct {
    struct history history;
    struct proof_chain *chain;
    struct dsdn_genesis genesis;
    struct dsdn_sign_key members[VALIDATORS];
    struct dsdn_buffer posted[TOP + 1], certificate; /* the valid batch of each height */
    uint64_t sequences[TOP + 1];
    uint8_t roots[TOP][32];
    char trusted_state[80]; /* after batch 4 */

    uint64_t head, ticket_height, pruned; /* of what is on offer */
    uint64_t earlier_ms;                  /* the clock is so far before the time of TOP */
    pid_t node;
} net;

/* The chain has fixed dates. */
INSTEAD(uint64_t, clock_time, (void))
{
    return PEER_NET_EPOCH_MS + STEP_MS - net.earlier_ms;
}

static void remove_all(const char *name)
{
    if (unlink(name) != 0) temporary_remove(name);
}

/* ---- the history ---- */

static void begin_batch(struct log *l)
{
    const uint64_t head = net.chain->chain->head;
    l->next.origin =
        proof_chain_origin(net.chain, head < START + posting_delay ? START : head - posting_delay);
    l->next.time_ms = l->next.origin.time_ms;
    l->next.cursor = (struct dsdn_cursor){l->next.origin.height, DSDN_CURSOR_END};
}

static void apply_bytes(struct log *l, const struct dsdn_buffer *batch)
{
    log_must(l, dsdn_prepare(&l->prepared, l->catalogue, dsdn_engine_seed(l->engine), batch->bytes,
                             batch->len, &l->error));
    log_must(l, dsdn_engine_judge(l->engine, &l->prepared, &dsdn_certificate_verified, &l->error));
    log_must(l, dsdn_engine_apply(l->engine, &l->prepared, &l->error));
    log_begin(l);
}

/* Applies the batch that has been built, as that of the next height. */
static struct dsdn_view finish_batch(struct log *l, const struct dsdn_sign_key *signer)
{
    const uint64_t height = net.chain->chain->head + 1, s = net.sequences[height] = l->next.sequence;
    struct dsdn_view batch;
    struct dsdn_roots state;
    log_must(l, dsdn_batch_builder_finish(l->builder, &l->next, signer, &batch, &l->error));
    log_must(l, dsdn_buffer_add(&net.posted[height], batch.bytes, batch.len, NULL));
    apply_bytes(l, &net.posted[height]);
    log_must(l, dsdn_engine_root(l->engine, 1, &state, NULL));
    memcpy(net.roots[s], state.state, 32);
    return (struct dsdn_view){net.posted[height].bytes, batch.len};
}

static void make_rival(struct log *l, enum flaw flaw, struct dsdn_buffer *rival)
{
    begin_batch(l);
    l->next.origin.hash[0] ^= flaw == INVALID_BATCH;
    add_transaction(l, 99, 1);
    log_prepare(l);
    log_must(l, dsdn_buffer_add(rival, l->batch, l->batch_len, NULL));
    rival->bytes[DSDN_HEADER_LEN] ^= flaw == FORGERY;
    log_begin(l);
}

static void post_batch(struct log *l)
{
    const uint64_t s = l->next.sequence;
    const enum flaw flaw = s == net.history.flawed ? net.history.flaw : HONEST;
    struct dsdn_buffer rival = {0};
    if (flaw == DOUBLE_SIGNATURE || flaw == INVALID_BATCH || flaw == FORGERY) make_rival(l, flaw, &rival);
    begin_batch(l);
    for (unsigned i = 0; i <= s % 3; i++) add_transaction(l, (uint8_t)(1 + i), s + 1);
    if (flaw == VALIDATOR_ROOT) {
        log_bundle(l, DSDN_BUNDLE_POOL, &net.members[0], s, 0);
        log_event(l, dsdn_EVENT_checkpoint_declared, 1,
                  &(struct dsdn_ev_checkpoint_declared){s - 2 - off_interval, net.genesis.hash});
        log_end(l);
    }
    if (s % ATTEST_EVERY == 2)
        add_declaration(l, s - 2, hex(flaw == SEQUENCER_ROOT ? net.genesis.hash : net.roots[s - 2]));
    if (rival.len && flaw != DOUBLE_SIGNATURE)
        proof_chain_submit(net.chain, (struct dsdn_view){rival.bytes, rival.len});
    proof_chain_submit(net.chain, finish_batch(l, &l->authority));
    proof_chain_produce(net.chain);
    if (flaw == DOUBLE_SIGNATURE) proof_chain_submit(net.chain, (struct dsdn_view){rival.bytes, rival.len});
    dsdn_buffer_free(&rival);
}

static void post_failover(struct log *l)
{
    uint8_t digest[32], signatures[VALIDATORS][64], blob[4096] = "DSDC";
    const uint8_t *given[VALIDATORS];
    const struct dsdn_cursor cursor = l->next.cursor;
    struct log lost;
    log_open(&lost, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &net.genesis});
    for (uint64_t height = START + 1; height <= net.chain->chain->head; height++)
        apply_bytes(&lost, &net.posted[height]);
    for (unsigned i = 0; i < DISPLACED; i++) post_batch(&lost);
    log_close(&lost);

    l->authority = key_of(201);
    begin_batch(l);
    l->next.cursor = cursor;
    memset(l->next.publisher, 0, 32);
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(l, dsdn_EVENT_authority_replaced, 1,
              &(struct dsdn_ev_authority_replaced){.publisher = l->authority.public_key});
    log_end(l);
    const struct dsdn_view batch = finish_batch(l, NULL);
    dsdn_certificate_message(net.genesis.hash, 0, net.history.failover, l->prepared.batch.hash, digest);
    for (unsigned i = 0; i < VALIDATORS; i++) {
        dsdn_sign(&net.members[i], digest, signatures[i]);
        given[i] = signatures[i];
    }
    const size_t len = dsdn_certificate_encode(0, given, VALIDATORS, blob + 4, 1024);
    log_must(l, dsdn_buffer_add(&net.certificate, blob + 4, len, NULL));
    memcpy(blob + 4 + len, batch.bytes, batch.len);
    proof_chain_submit(net.chain, (struct dsdn_view){blob, 4 + len + batch.len});
    proof_chain_produce(net.chain);
}

static void make_genesis(const char *chain_id)
{
    uint8_t entries[VALIDATORS][32 + 9 + 1] = {{0}}; /* key, stake and an empty name */
    struct log model;
    log_open(&model,
             &(struct log_options){.catalogue = &dsdn_catalogue,
                                   .members = VALIDATORS,
                                   .parameters = {{"attest_every", ATTEST_EVERY}, {"fork_window", WINDOW}}});
    struct dsdn_ev_genesis_declared g = model.genesis.event;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)chain_id, strlen(chain_id)};
    g.da_namespace = net.chain->ns;
    g.da_start = START;
    g.da_start_hash = proof_chain_at(net.chain, START)->hash;
    memcpy(net.members, model.members, sizeof net.members);
    for (size_t i = 0; i < VALIDATORS; i++) memcpy(entries[i], net.members[i].public_key, 32);
    g.validators.items = entries[0];
    g.validators.count = VALIDATORS;
    g.validators.len = sizeof entries;
    log_must(&model, dsdn_genesis_encode(&net.genesis, &g, &model.error));
    write_genesis(&net.genesis, "genesis");
    log_close(&model);
}

static void stop_node(void)
{
    if (net.node) assert_true(kill(net.node, SIGKILL) == 0 && waitpid(net.node, NULL, 0) == net.node);
    net.node = 0;
}

static void close_history(void)
{
    stop_node();
    for (size_t i = 0; i <= TOP; i++) dsdn_buffer_free(&net.posted[i]);
    dsdn_buffer_free(&net.certificate);
    dsdn_genesis_free(&net.genesis);
    proof_chain_free(net.chain);
    memset(&net, 0, sizeof net);
}

/* Writes the files "genesis" and "after4". */
static void open_history(struct history history)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct log l;
    close_history();
    net.history = history;
    config.step_ms = STEP_MS;
    net.chain = proof_chain_new(NULL, &config, TOP);
    proof_chain_grow(net.chain, START, 0, 0);
    make_genesis(config.chain_id);
    const struct dsdn_view genesis = {net.genesis.bytes, net.genesis.len};
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &net.genesis});
    while (net.chain->chain->head < TOP) {
        if (l.next.sequence == 5)
            log_must(&l, dsdn_checkpoint_write(l.engine, genesis, 1, &dsdn_io_system, "after4", NULL, NULL));
        (l.next.sequence == history.failover ? post_failover : post_batch)(&l);
    }
    log_close(&l);
    (void)snprintf(net.trusted_state, sizeof net.trusted_state, "%.64s:after4", hex(net.roots[4]));
}

/* ---- the peers ---- */

INSTEAD(int, peers_connect,
        (struct peers * p, const char *ticket, const struct audit_options *options, ERROR))
{
    (void)ticket;
    p->options = options;
    p->ticket.header.height = net.ticket_height;
    if (net.ticket_height)
        memcpy(p->ticket.header.hash, proof_chain_at(net.chain, net.ticket_height)->hash, 32);
    return dsdn_genesis_decode(&p->genesis, net.genesis.bytes, net.genesis.len, why);
}

INSTEAD(bool, peers_list_checkpoints, (struct peers * p, struct dsdn_buffer *text))
{
    (void)p, (void)text;
    return false;
}

INSTEAD(uint64_t, peers_newest, (struct peers * p))
{
    (void)p;
    return net.head;
}

INSTEAD(int, peers_read_from, (struct peers * p, const struct dsdn_origin *start, uint64_t height, ERROR))
{
    (void)p, (void)height;
    if (dsdn_equal32(start->hash, proof_chain_at(net.chain, start->height)->hash)) return DSDN_OK;
    return dsdn_fail(why, DSDN_E_PROOF, "the header is not the trusted one");
}

INSTEAD(int, peers_get,
        (struct peers * p, uint64_t height, uint64_t required, uint64_t limit_ms, struct dsdn_da_height *out,
         ERROR))
{
    (void)p, (void)required, (void)limit_ms;
    if (height <= net.pruned || height > net.head) return dsdn_fail(why, DSDN_E_INCOMPLETE, "no peer has it");
    *out = *proof_chain_at(net.chain, height);
    return DSDN_OK;
}

/* ---- the other sources ---- */

static void serve_chain(int port_pipe)
{
    static atomic_int never;
    struct dsdn_devnet_node *node;
    struct dsdn_devnet_server *server;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGPIPE, SIG_IGN);
    if (dsdn_devnet_node_new(&net.chain->chain->config, NULL, NULL, &node, NULL)) return;
    node->chain = net.chain->chain;
    node->shelf = net.chain->shelf;
    node->skip_auth = true;
    node->chain->head = net.head;
    node->chain->pruned = net.pruned;
    node->chain->config.keep_heights = net.head - net.pruned;
    if (dsdn_devnet_server_new(
            node, &(struct dsdn_devnet_server_options){.host = "127.0.0.1", .stop = &never}, &server, NULL))
        return;
    const uint16_t port = dsdn_devnet_server_port(server);
    if (write(port_pipe, &port, sizeof port) == sizeof port) (void)dsdn_devnet_server_run(server, NULL);
}

static const char *start_node(void)
{
    int ends[2];
    uint16_t port = 0;
    stop_node();
    assert_int_equal(pipe(ends), 0);
    net.node = fork();
    assert_true(net.node >= 0);
    if (!net.node) {
        serve_chain(ends[1]);
        _exit(1);
    }
    assert_true(close(ends[1]) == 0 && read(ends[0], &port, sizeof port) == sizeof port &&
                close(ends[0]) == 0);
    return formatted("celestia:http://127.0.0.1:%u", port);
}

static void add_proofs(struct proof_store *store)
{
    for (uint64_t height = START; height <= net.head; height++) {
        const struct dsdn_da_height *h = proof_chain_at(net.chain, height);
        assert_true(store->ops->add(store, height, h->time_ms, h->proof, h->step));
    }
}

/* Lowers net.head to the end of the last day. */
static void write_days(void)
{
    struct proof_store *store = proof_memory_new(TOP, 64 << 20);
    struct days_writer *w;
    const struct day *day;
    add_proofs(store);
    remove_all("honest");
    assert_int_equal(
        days_writer_new(
            &(struct days_writer_options){.dir = "honest", .genesis = &net.genesis, .io = &dsdn_io_system},
            &w, NULL),
        DSDN_OK);
    while (!days_writer_take(w, store, NULL) && !days_writer_put(w, &day, NULL))
        if (day) net.head = day->last;
    days_writer_free(w);
    proof_store_close(store);
}

/* On Celestia a forged batch is passed over, but here it takes the place of the true one. */
static void write_archive(void)
{
    const struct dsdn_archive_options options = {.genesis = {net.genesis.bytes, net.genesis.len}};
    struct dsdn_archive_writer *w;
    uint64_t heights[TOP] = {0};
    for (uint64_t height = START + 1; height <= net.head; height++) heights[net.sequences[height]] = height;
    remove_all("archive");
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, "archive", &options, &w, NULL), DSDN_OK);
    for (uint64_t s = 0; s <= net.sequences[net.head]; s++) {
        struct dsdn_buffer *batch = &net.posted[heights[s]];
        const bool forged = net.history.flaw == FORGERY && s == net.history.flawed;
        if (dsdn_batch_takeover(batch->bytes))
            assert_false(dsdn_archive_append_blob(w, DSDN_ARCHIVE_CERTIFICATE, s, net.certificate.bytes,
                                                  net.certificate.len, NULL));
        batch->bytes[DSDN_HEADER_LEN] ^= forged;
        assert_int_equal(dsdn_archive_append(w, batch->bytes, batch->len, NULL), DSDN_OK);
        batch->bytes[DSDN_HEADER_LEN] ^= forged;
    }
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
}

static const char *write_files(enum kind kind)
{
    struct proof_store *store;
    write_archive();
    if (kind == ARCHIVE) return "archive";
    remove_all("data");
    assert_int_equal(mkdir("data", 0777), 0);
    succeeds(audit_export, ON("archive", .output = "data/log/"));
    if (kind == LOG) return "data/log";
    assert_int_equal(proof_files_open(&(struct proof_files_options){.dir = "data/proofs"}, &store, NULL),
                     DSDN_OK);
    add_proofs(store);
    proof_store_close(store);
    if (kind == DATA) return "data";
    remove_all("recording");
    succeeds(audit_record, ON("data", .output = "recording", .quiet = true));
    return "recording";
}

/* The name of a source that ends at `head`.  It lasts until the next call. */
static const char *offer(enum kind kind, uint64_t head)
{
    static char name[256];
    net.head = head;
    if (kind == DAYS || kind == DAYS_URL) write_days();
    (void)snprintf(name, sizeof name, "%.200s",
                   kind == NODE       ? start_node()
                   : kind == PEERS    ? "dsdnticket" ZEROS ZEROS
                   : kind == DAYS     ? "honest"
                   : kind == DAYS_URL ? odd_url("plain")
                                      : write_files(kind));
    return name;
}

#endif
