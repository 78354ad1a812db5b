/* Which published headers make a case, and what an ID acknowledges, on a chain with real proofs. */
#include "tests/support/proof_chain.h"

#include "tests/audit/commands/rig.h"

#include "adapters/days/keep/writer.h"
#include "products/audit/heights/signed_headers.h"

/* Batch N is posted at height N + 3, with the origin N + 2.  A day has twelve heights. */
enum { START = 2, TOP = 40, STEP_MS = 7200000, WINDOW = 3, LAG = 6 };
enum manner { PLAIN, COPY, FORGED, OTHER_NETWORK, OTHER_EPOCH, STRANGER, NO_BODY };

struct rival {
    unsigned sequence, height; /* height 0 ends a list */
    enum manner manner;
    unsigned later; /* by so many heights its origin is above that of the true batch */
};

#define VERIFYING(source, ...) ON(source, .verify = true, .json = true, .genesis = "genesis", __VA_ARGS__)

static struct proof_chain *chain;
static struct dsdn_genesis genesis;
static struct dsdn_sign_key sequencer, founder; /* the second is also the quorum */
static unsigned takeover;                       /* the batch that replaces the sequencer; 0: none */

static void remove_folder(const char *name)
{
    const struct path path = sub(&work, name);
    if (exists(name)) scratch_remove(&path);
}

/* It is on a branch that nobody knows, so fork choice never judges it. */
static void post_rival(const struct rival *r, size_t number)
{
    const struct dsdn_sign_key key = r->manner == STRANGER ? key_of(77) : sequencer;
    struct dsdn_header h = {.sequence = r->sequence,
                            .prev = {1, (uint8_t)number},
                            .origin.height = r->sequence + START + r->later,
                            .committee_epoch = r->manner == OTHER_EPOCH,
                            .bundle_count = r->manner == NO_BODY,
                            .body_len = r->manner == NO_BODY ? 500 : 0};
    uint8_t bytes[DSDN_BATCH_FIXED_LEN], message[32];
    memcpy(h.genesis, genesis.hash, 32);
    h.genesis[0] ^= r->manner == OTHER_NETWORK;
    memcpy(h.publisher, key.public_key, 32);
    dsdn_body_hash(h.prev, 0, h.body_hash);
    dsdn_header_encode(&h, bytes);
    dsdn_batch_message(bytes, message);
    dsdn_sign(&key, message, bytes + DSDN_HEADER_LEN);
    bytes[DSDN_HEADER_LEN] ^= r->manner == FORGED;
    proof_chain_submit(chain, (struct dsdn_view){bytes, sizeof bytes});
}

static void raise_lag(struct log *l)
{
    const struct dsdn_ev_param_changed e = {.key = {(const uint8_t *)"origin_lag_max", 14},
                                            .old_value = LAG,
                                            .new_value = LAG + LAG,
                                            .effective = 16};
    log_bundle(l, DSDN_BUNDLE_POOL, &founder, 1, 0);
    log_event(l, dsdn_EVENT_param_changed, 1, &e);
    log_end(l);
}

static void post_takeover(struct log *l)
{
    uint8_t digest[32], signature[64], blob[2048] = "DSDC";
    struct dsdn_view batch;
    l->authority = key_of(201);
    memset(l->next.publisher, 0, 32);
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(l, dsdn_EVENT_authority_replaced, 1,
              &(struct dsdn_ev_authority_replaced){.publisher = l->authority.public_key});
    log_end(l);
    log_must(l, dsdn_batch_builder_finish(l->builder, &l->next, NULL, &batch, &l->error));
    log_must(l, dsdn_prepare(&l->prepared, l->catalogue, dsdn_engine_seed(l->engine), batch.bytes, batch.len,
                             &l->error));
    log_must(l, dsdn_engine_judge(l->engine, &l->prepared, &dsdn_certificate_verified, &l->error));
    log_must(l, dsdn_engine_apply(l->engine, &l->prepared, &l->error));
    dsdn_certificate_message(genesis.hash, 0, takeover, l->prepared.batch.hash, digest);
    dsdn_sign(&founder, digest, signature);
    const size_t len = 4 + dsdn_certificate_encode(0, (const uint8_t *[]){signature}, 1, blob + 4, 1024);
    memcpy(blob + len, batch.bytes, batch.len);
    proof_chain_submit(chain, (struct dsdn_view){blob, len + batch.len});
    log_begin(l);
}

static void write_log(const struct rival *rivals)
{
    uint8_t batches[TOP][DSDN_BATCH_FIXED_LEN];
    struct log l;
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &genesis});
    for (uint64_t height = START + 1; height <= TOP; height++) {
        l.next.origin = proof_chain_origin(chain, height - 1);
        l.next.time_ms = l.next.origin.time_ms;
        if (takeover && l.next.sequence == takeover) {
            post_takeover(&l);
            proof_chain_produce(chain);
            continue;
        }
        if (!l.next.sequence) raise_lag(&l);
        l.next.cursor = (struct dsdn_cursor){height - 1, DSDN_CURSOR_END};
        log_apply(&l);
        memcpy(batches[height - START - 1], l.batch, sizeof *batches);
        proof_chain_submit(chain, (struct dsdn_view){l.batch, l.batch_len});
        for (const struct rival *r = rivals; r->height; r++) {
            if (r->height != height) continue;
            if (r->manner == COPY)
                proof_chain_submit(chain, (struct dsdn_view){batches[r->sequence], sizeof *batches});
            else
                post_rival(r, (size_t)(r - rivals));
        }
        proof_chain_produce(chain);
    }
    assert_int_equal(DSDN_SETTING(dsdn_engine_state(l.engine), origin_lag_max), LAG + LAG);
    log_close(&l);
}

static void write_days(void)
{
    struct proof_store *store = proof_memory_new(TOP, 64 << 20);
    struct days_writer *w;
    const struct day *written;
    for (uint64_t height = START; height <= TOP; height++) {
        const struct dsdn_da_height *h = proof_chain_at(chain, height);
        assert_true(store->ops->add(store, height, h->time_ms, h->proof, h->step));
    }
    const struct days_writer_options options = {.dir = "days", .genesis = &genesis, .io = &dsdn_io_system};
    assert_int_equal(days_writer_new(&options, &w, NULL), DSDN_OK);
    while (!days_writer_take(w, store, NULL)) assert_int_equal(days_writer_put(w, &written, NULL), DSDN_OK);
    days_writer_free(w);
    proof_store_close(store);
}

static void publish(const struct rival *rivals)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct log model;
    config.step_ms = STEP_MS;
    chain = proof_chain_new(NULL, &config, TOP);
    proof_chain_grow(chain, START, 0, 0);
    log_open(&model, &(struct log_options){.catalogue = &dsdn_catalogue,
                                           .members = 1,
                                           .parameters = {{"fork_window", WINDOW}, {"origin_lag_max", LAG}}});
    struct dsdn_ev_genesis_declared g = model.genesis.event;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)config.chain_id, strlen(config.chain_id)};
    g.da_namespace = chain->ns;
    sequencer = model.authority;
    founder = model.members[0];
    g.founder_keys = (struct dsdn_list){founder.public_key, 1, 32};
    g.founder_m = 1;
    g.da_start = START;
    g.da_start_hash = proof_chain_at(chain, START)->hash;
    log_must(&model, dsdn_genesis_encode(&genesis, &g, &model.error));
    log_close(&model);
    write_genesis(&genesis, "genesis");
    write_log(rivals);
    remove_folder("days");
    remove_folder("state");
    write_days();
    dsdn_genesis_free(&genesis);
    proof_chain_free(chain);
}

static json_int_t number_in(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* The ID of the last report's case for a sequence, whose evidence was complete at a height. */
static const char *id_of(unsigned sequence, unsigned height)
{
    const json_t *cases = member("misconduct.cases");
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *c = json_array_get(cases, i);
        if (number_in(c, "seq") == sequence && number_in(json_object_get(c, "evidence"), "height") == height)
            return json_string_value(json_object_get(c, "id"));
    }
    fail_msg("no case for batch %u at height %u", sequence, height);
    return "";
}

/* A fresh audit, one in steps and one of a recording have the same cases. */
static void has_cases(unsigned cnt)
{
    const int code = cnt ? DSDN_E_EQUIVOCATION : DSDN_OK;
    fails(audit_replay, VERIFYING("days", .jobs = 1), code, "");
    has_number("misconduct.total", cnt);
    json_t *fresh = json_incref(member("misconduct"));
    for (unsigned height = 8; height < 26; height += 6)
        run(audit_replay, VERIFYING("days", .state = "state", .to = formatted("height:%u", height)));
    fails(audit_replay, VERIFYING("days", .state = "state"), code, "");
    assert_null(strstr(last.err, "from its start"));
    assert_true(json_equal(fresh, member("misconduct")));
    (void)unlink("recording");
    succeeds(audit_record, ON("days", .output = "recording", .quiet = true));
    fails(audit_replay, VERIFYING("recording", .jobs = 1), code, "");
    assert_true(json_equal(fresh, member("misconduct")));
    json_decref(fresh);
}

static void a_rival_counts_whenever_it_is_published(void **state)
{
    (void)state;
    publish((const struct rival[]){{20, 4, PLAIN, 0},
                                   {2, 6, PLAIN, LAG},
                                   {4, 25, PLAIN, 0},
                                   {4, 26, PLAIN, 0},
                                   {6, 10, NO_BODY, 0},
                                   {8, 12, PLAIN, LAG + 1},
                                   {8, 24, PLAIN, LAG + 2},
                                   {0}});
    has_cases(6);
    static const unsigned expected[][2] = {{20, 23}, {2, 6}, {4, 25}, {4, 26}, {6, 10}, {8, 24}};
    for (size_t i = 0; i < COUNT(expected); i++)
        assert_int_equal(strlen(id_of(expected[i][0], expected[i][1])), 64);
}

static void no_honest_sequencer_is_accused(void **state)
{
    (void)state;
    for (unsigned height = 9; height <= 24;
         height += 15) { /* before batch 5 is final, and after the lag was raised */
        publish((const struct rival[]){{5, height, COPY, 0},
                                       {5, height, FORGED, 0},
                                       {5, height, OTHER_NETWORK, 0},
                                       {5, height, OTHER_EPOCH, 0},
                                       {5, height, STRANGER, 0},
                                       {5, height, STRANGER, 0},
                                       {5, height, PLAIN, LAG + 1},
                                       {0}});
        has_cases(0);
        struct stat saved; /* one fork window of headers, and the two for batch 5 */
        assert_int_equal(stat("state/evidence", &saved), 0);
        assert_in_range(saved.st_size / DSDN_BATCH_FIXED_LEN, WINDOW, WINDOW + 3);
    }
}

/* It loses batch 10 to the takeover, which is no fault, and has no right to sign batch 20. */
static void a_replaced_sequencer_answers_only_for_its_own_time(void **state)
{
    (void)state;
    takeover = 10;
    publish((const struct rival[]){{10, 12, PLAIN, 0},
                                   {20, 22, PLAIN, 0},
                                   {20, 22, PLAIN, 0},
                                   {5, 24, STRANGER, 0},
                                   {5, 24, STRANGER, 0},
                                   {5, 25, PLAIN, 0},
                                   {0}});
    takeover = 0;
    has_cases(1);
    has_string("misconduct.cases.0.id", id_of(5, 25));
}

static void the_number_of_headers_is_limited(void **state)
{
    uint8_t bytes[DSDN_BATCH_FIXED_LEN] = {0};
    struct signed_headers full = {.cnt = SIGNED_HEADERS_MAX};
    (void)state;
    dsdn_header_encode(&(struct dsdn_header){0}, bytes);
    assert_int_equal(signed_headers_keep(&full, bytes, false, NULL), DSDN_E_INCOMPLETE);
}

static void acknowledging(const char *ids, unsigned known, int code)
{
    spew("known", (const uint8_t *)ids, strlen(ids));
    fails(audit_replay, VERIFYING("days", .known = "known"), code, "");
    has_number("misconduct.known", known);
}

static void an_id_covers_its_incident_up_to_its_height(void **state)
{
    (void)state;
    publish((const struct rival[]){
        {3, 12, PLAIN, 0}, {4, 12, PLAIN, 0}, {5, 11, PLAIN, 0}, {4, 13, PLAIN, 0}, {7, 11, PLAIN, 0}, {0}});
    acknowledging("", 0, DSDN_E_EQUIVOCATION);
    has_string("misconduct.cases.0.id", id_of(4, 13));
    has_string("misconduct.cases.4.incident", id_of(4, 13));
    acknowledging(id_of(5, 11), 1, DSDN_E_EQUIVOCATION);
    acknowledging(id_of(3, 12), 3, DSDN_E_EQUIVOCATION);
    acknowledging(id_of(4, 13), 4, DSDN_E_EQUIVOCATION);
    acknowledging(formatted("%s\n%s\n%s", id_of(3, 12), id_of(4, 13), id_of(7, 11)), 5, DSDN_OK);
    fails(audit_replay, ON("days", .verify = true), DSDN_E_EQUIVOCATION, "");
    says("the newest of 4 cases in one incident");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rival_counts_whenever_it_is_published),
        cmocka_unit_test(no_honest_sequencer_is_accused),
        cmocka_unit_test(a_replaced_sequencer_answers_only_for_its_own_time),
        cmocka_unit_test(the_number_of_headers_is_limited),
        cmocka_unit_test(an_id_covers_its_incident_up_to_its_height),
    };
    return cmocka_run_group_tests(tests, rig_open, rig_close);
}
