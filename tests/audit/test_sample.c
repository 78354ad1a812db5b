/* Sampling audits and cosignatures, on small logs whose sequencer lies in chosen ranges.  DSDN_TEST_SCALE multiplies the
 * number of seeded trials. */
#include "tests/support/engine_util.h"
#include "tests/support/scale.h"
#include "tests/support/scratch.h"

#include "products/audit/audit.h"
#include "products/audit/check/cosignature.h"
#include "products/audit/sample/draw.h"
#include "products/audit/check/verify_range.h"
#include "log/archive.h"
#include "log/key_file.h"
#include "roles/dsdn.h"
#include "statemachine/checkpoint.h"

#include <jansson.h>

/* Range 0 is batch 0, and range i is batches 2i - 1 and 2i.  The last checkpoint is never declared. */
enum { RANGES = 10, TAIL = 2 * RANGES - 1, BATCHES = TAIL + 3 };

struct lies { /* bit i: in range i */
    unsigned state;     /* the state is changed by hand, and checkpoints and declarations agree with the result */
    unsigned signature; /* a batch has a false signature */
    unsigned root;      /* a root is declared that no state has */
    unsigned second;    /* the sequencer also declares a second root, */
    bool repeats;       /* or the same one again */
    bool rival;         /* a validator's row disagrees with the sequencer's */
    bool outsider;      /* the log is valid, but the newest checkpoint makes a validator of somebody who declares its root */
    unsigned voters;    /* so many of four validators declare each root, */
    unsigned dissent;   /* but the first of them declares another one, */
    unsigned silence;   /* or none */
    bool start;         /* the state is changed before batch 0; NAME.start is the checkpoint there */
};

static struct path work;
static struct dsdn_error error;
static char *printed;

static void declare(struct log *l, uint64_t sequence, const uint8_t root[32])
{
    struct dsdn_ev_checkpoint_declared e = {sequence, root};
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(l, dsdn_EVENT_checkpoint_declared, 1, &e);
    log_end(l);
}

static void forge_and_declare(struct log *l, const char *path)
{
    static struct dsdn_sign_key outsider;
    struct dsdn_engine *forged;
    struct dsdn_checkpoint_info info;
    outsider = key_of(99);
    log_must(l, dsdn_checkpoint_restore(&dsdn_catalogue, &(struct dsdn_checkpoint_options){.skip_verify = true}, &dsdn_io_system, path, &forged, NULL, &l->error));
    struct dsdn_state *state = dsdn_engine_state_for_restore(forged);
    log_must(l, dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_validator], 1, &l->error));
    dsdn_sys_validator_edit(state, dsdn_sys_validator_insert(state, outsider.public_key))->status = DSDN_VALIDATOR_ACTIVE;
    log_must(l, dsdn_checkpoint_write(forged, (struct dsdn_view){l->genesis.bytes, l->genesis.len}, 1, &dsdn_io_system, path, &info, &l->error));
    dsdn_engine_free(forged);
    log_bundle(l, DSDN_BUNDLE_POOL, &outsider, 1, 0);
    log_event(l, dsdn_EVENT_checkpoint_declared, 1, &(struct dsdn_ev_checkpoint_declared){info.sequence - 1, info.roots.state});
    log_end(l);
}

static void open_log(struct log *l, bool with_validators)
{
    struct dsdn_genesis genesis;
    uint8_t entries[4][32 + 9 + 1] = {{0}}; /* key, stake and an empty name */
    log_open(l, &(struct log_options){.catalogue = &dsdn_catalogue, .members = with_validators ? 4 : 0, .parameters = {{"attest_every", 2}}});
    if (!with_validators) return;
    struct dsdn_ev_genesis_declared g = l->genesis.event;
    for (size_t i = 0; i < 4; i++) memcpy(entries[i], l->members[i].public_key, 32);
    g.validators = (struct dsdn_list){entries[0], 4, sizeof entries};
    log_must(l, dsdn_genesis_encode(&genesis, &g, &l->error));
    log_close(l);
    log_open(l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &genesis});
    dsdn_genesis_free(&genesis);
}

static void vote(struct log *l, struct lies lies, unsigned sequence, const uint8_t root[32])
{
    const unsigned range = 1u << sequence / 2;
    for (unsigned i = lies.silence & range ? 1 : 0; i < lies.voters; i++) {
        struct dsdn_sign_key key = key_of((uint8_t)(100 + i));
        log_bundle(l, DSDN_BUNDLE_POOL, &key, sequence + 1, 0);
        log_event(l, dsdn_EVENT_checkpoint_declared, 1,
                  &(struct dsdn_ev_checkpoint_declared){sequence, !i && lies.dissent & range ? l->genesis.hash : root});
        log_end(l);
    }
}

static void make_log(const char *name, struct lies lies)
{
    struct log l;
    struct dsdn_archive_writer *w;
    struct dsdn_checkpoint_info info;
    char path[64];
    open_log(&l, lies.voters > 0);
    struct dsdn_state *state = dsdn_engine_state_for_restore(l.engine);
    struct dsdn_view genesis = {l.genesis.bytes, l.genesis.len};
    struct dsdn_archive_options archive = {.genesis = genesis};
    log_must(&l, dsdn_archive_create(&dsdn_io_system, name, &archive, &w, &l.error));
    snprintf(path, sizeof path, "%s.d", name);
    assert_int_equal(mkdir(path, 0777), 0);
    if (lies.rival) {
        log_must(&l, dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_attestation], 1, &l.error));
        dsdn_sys_attestation_edit(state, dsdn_sys_attestation_insert(state, (const uint8_t[40]){[7] = 2, [8] = 1}))->root[0] = 1;
    }
    if (lies.start) {
        log_must(&l, dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_validator], 1, &l.error));
        dsdn_sys_validator_insert(state, key_of(99).public_key);
    }
    snprintf(path, sizeof path, "%s.start", name);
    log_must(&l, dsdn_checkpoint_write(l.engine, genesis, 1, &dsdn_io_system, path, NULL, &l.error));
    for (unsigned sequence = 0; sequence < BATCHES; sequence++) {
        unsigned range = 1u << (sequence + 1) / 2;
        bool first = sequence % 2;
        if (first && lies.root & range >> 1) info.roots.state[0] ^= 1;
        if (first && sequence <= TAIL) declare(&l, sequence - 1, info.roots.state);
        if (first && lies.second & range >> 1) declare(&l, sequence - 1, lies.repeats ? info.roots.state : l.genesis.hash);
        if (first) vote(&l, lies, sequence - 1, info.roots.state);
        if (lies.outsider && sequence == BATCHES - 1) forge_and_declare(&l, path);
        log_apply(&l);
        if (first && lies.signature & range) l.batch[DSDN_HEADER_LEN] ^= 1;
        if (first && lies.state & range) dsdn_sys_outcome_count_edit(state, 0)->count++;
        log_must(&l, dsdn_archive_append(w, l.batch, l.batch_len, &l.error));
        snprintf(path, sizeof path, "%s.d/%012u.checkpoint", name, sequence);
        if (!first) log_must(&l, dsdn_checkpoint_write(l.engine, genesis, 1, &dsdn_io_system, path, &info, &l.error));
    }
    log_must(&l, dsdn_archive_finish(w, NULL, &l.error));
    dsdn_archive_writer_close(w);
    log_close(&l);
}

/* Leaves the output and the error message in `printed`. */
static int run(int (*command)(const struct audit_options *, struct dsdn_error *), struct audit_options o)
{
    size_t len;
    free(printed);
    o.out = o.err = open_memstream(&printed, &len);
    o.jobs = 1;
    int rc = command(&o, &error);
    if (rc && !o.json) fputs(error.message, o.out);
    fclose(o.out);
    return rc;
}

static void gives(int (*command)(const struct audit_options *, struct dsdn_error *), struct audit_options o, int code, const char *part)
{
    int rc = run(command, o);
    if (rc != code || !strstr(printed, part)) fail_msg("expected %d and \"%s\", got %d and:\n%s", code, part, rc, printed);
}

static struct audit_options verifying(const char *name)
{
    return (struct audit_options){AUDIT_DEFAULTS, .arguments = {{name}, 1}, .verify = true, .require = "authorised"};
}

static struct audit_options sampling(const char *name, uint64_t ranges)
{
    static char dir[64];
    struct audit_options o = verifying(name);
    snprintf(dir, sizeof dir, "%s.d", name);
    o.checkpoints = dir;
    o.sample = ranges;
    o.seed = 1;
    return o;
}

static const char *genesis_hex(const char *name)
{
    static char hex[65];
    char path[64];
    struct dsdn_checkpoint_info info;
    snprintf(path, sizeof path, "%s.start", name);
    assert_int_equal(dsdn_checkpoint_info(&dsdn_io_system, path, &info, NULL), 0);
    dsdn_hex_encode(info.genesis, 32, hex);
    return hex;
}

/* ---- sampling ---- */

static void test_bound(void **state)
{
    static const char *const bad[] = {"", ".", "0", "0.0", "1.1", "2", "-0.5", "0.0000001", "0,5", "1e-2", "50%", "00.5"};
    uint32_t fraction;
    (void)state;
    assert_int_equal(draw_chance(10, 2, 3), 533333); /* 1 - 56/120 */
    assert_int_equal(draw_chance(100, 1, 99), 990000);
    assert_int_equal(draw_chance(10, 2, 9), DRAW_ONE);
    assert_int_equal(draw_chance(100000, 50000, 50000), DRAW_ONE - 1); /* a miss is still possible */
    assert_int_equal(draw_needed(100, 1, 990000), 99);
    assert_int_equal(draw_needed(1000, 10, 990000), 368);
    assert_int_equal(draw_needed(10000, 100, 990000), 448);
    assert_int_equal(draw_needed(10, 2, DRAW_ONE), 9);
    assert_true(draw_parse(".25", &fraction) && fraction == 250000);
    assert_true(draw_parse("1.0", &fraction) && fraction == DRAW_ONE);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(draw_parse(bad[i], &fraction));
}

/* Each of the 20 subsets comes 1,000 times, within five standard deviations. */
static void test_every_subset_is_equally_likely(void **state)
{
    unsigned counts[64] = {0};
    (void)state;
    for (uint64_t seed = 0; seed < 20000; seed++) {
        uint64_t chosen[3];
        draw_choose(seed, 6, 3, chosen);
        assert_true(chosen[0] < chosen[1] && chosen[1] < chosen[2] && chosen[2] < 6);
        counts[1u << chosen[0] | 1u << chosen[1] | 1u << chosen[2]]++;
    }
    for (unsigned set = 0; set < 64; set++)
        if (__builtin_popcount(set) == 3) assert_in_range(counts[set], 846, 1154);
}

static void test_faults_are_found_at_the_stated_rate(void **state)
{
    unsigned trials = (unsigned)(1000 * test_scale() / test_stride()), found = 0;
    struct lies lies = {.state = 1 << 3, .signature = 1 << 9};
    struct audit_options o = sampling("honest", 2);
    (void)state;
    o.of = "0.2";
    gives(audit_replay, o, DSDN_OK, "if at least 2 of the ranges (a share of 0.2) were wrong");
    assert_null(strstr(printed, "valid:"));
    assert_non_null(strstr(printed, "a single wrong range is likely to be missed (probability 0.8)"));
    double stated = atof(strstr(printed, "found one with probability ") + 27);
    make_log("liar", lies);
    o = sampling("liar", 2);
    o.json = true;
    o.to = "seq:19";
    for (o.seed = 0; o.seed < trials; o.seed++) {
        int rc = run(audit_replay, o);
        json_t *report = json_loads(printed, 0, NULL), *range;
        size_t i;
        unsigned drawn = 0;
        json_array_foreach(json_object_get(json_object_get(report, "sample"), "drawn"), i, range)
            drawn |= 1u << json_integer_value(json_object_get(range, "to")) / 2;
        assert_int_equal(__builtin_popcount(drawn), 2);
        assert_int_equal(rc, drawn & lies.state ? DSDN_E_ROOT : drawn & lies.signature ? DSDN_E_SIGNATURE : DSDN_OK);
        assert_int_equal(json_is_null(json_object_get(report, "bound")), rc != DSDN_OK);
        json_decref(report);
        found += rc != DSDN_OK;
    }
    double off = found - stated * trials;
    print_message("found in %u of %u trials; stated probability %f\n", found, trials, stated);
    assert_true(off * off <= 9 * trials * stated * (1 - stated)); /* three standard deviations */
}

static void test_lies_that_no_seed_misses(void **state)
{
    (void)state;
    make_log("tail", (struct lies){.signature = 1 << (RANGES + 1)});
    assert_int_equal(dsdn_error_exit(run(audit_replay, verifying("tail"))), 3);
    gives(audit_replay, sampling("tail", 1), DSDN_E_SIGNATURE, "FAILED");
    assert_int_equal(unlink("tail.d/000000000016.checkpoint"), 0); /* the declared one is enough */
    gives(audit_replay, sampling("tail", 1), DSDN_E_SIGNATURE, "FAILED");
    make_log("unsure", (struct lies){.signature = 1 << RANGES}); /* in the batch that declares the newest root */
    assert_int_equal(unlink("unsure.d/000000000020.checkpoint"), 0);
    gives(audit_replay, sampling("unsure", 1), DSDN_E_SIGNATURE, "FAILED");
    assert_int_equal(unlink("unsure.d/000000000016.checkpoint"), 0);
    gives(audit_replay, sampling("unsure", 1), DSDN_E_UNVERIFIED, "cannot use the checkpoint");
    make_log("rival", (struct lies){.rival = true});
    gives(audit_replay, sampling("rival", 1), DSDN_E_ROOT, "after batch 0 differs from the one that the sequencer");
    make_log("newest", (struct lies){.root = 1 << (RANGES - 1)});
    gives(audit_replay, sampling("newest", 1), DSDN_E_UNVERIFIED, "does not have the root that the log declares for batch 18");
}

static void test_a_second_root_of_the_sequencer_is_found(void **state)
{
    (void)state;
    make_log("second", (struct lies){.second = 1 << 4});
    gives(audit_replay, sampling("second", RANGES), DSDN_E_ROOT, "two different roots for batch 8");
    make_log("repeated", (struct lies){.second = ~0u, .repeats = true});
    gives(audit_replay, sampling("repeated", RANGES), DSDN_OK, "");
}

/* The member "misconduct" of the report, as text. */
static char *conduct_of(struct audit_options o, int code)
{
    o.json = true;
    gives(audit_replay, o, code, "");
    json_t *report = json_loads(printed, 0, NULL);
    char *text = json_dumps(json_object_get(report, "misconduct"), 0);
    json_decref(report);
    assert_non_null(text);
    return text;
}

static void test_one_validator_spoils_no_sample(void **state)
{
    static const struct lies rows[] = {
        {.voters = 4, .dissent = 1 << 4},
        {.voters = 2, .dissent = 1 << 0 | 1 << 9},           /* as many agree as disagree */
        {.voters = 4, .dissent = 1 << RANGES},               /* the sequencer does not declare that root */
        {.voters = 1, .dissent = ~0u << 7, .silence = 7 << 4},
    };
    char name[16], key[65];
    (void)state;
    dsdn_hex_encode(key_of(100).public_key, 32, key);
    spew_private("known", key);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        (void)snprintf(name, sizeof name, "dissent%zu", i);
        make_log(name, rows[i]);
        char *whole = conduct_of(verifying(name), DSDN_E_MISCONDUCT);
        struct audit_options o = sampling(name, 1);
        for (; o.sample <= RANGES; o.sample += 3, o.seed++) {
            char *sampled = conduct_of(o, DSDN_E_MISCONDUCT);
            assert_string_equal(sampled, whole);
            assert_non_null(strstr(printed, "found_ppm"));
            free(sampled);
        }
        free(whole);
        o.known = "known";
        gives(audit_replay, o, DSDN_OK, "acknowledged case");
    }
}

/* The validator is absent when the sequencer lies, so the range of its first dissent follows from its checkpoint. */
static void test_an_honest_dissenter_exposes_the_sequencer(void **state)
{
    struct audit_options o = sampling("exposed", 1);
    char key[65];
    (void)state;
    dsdn_hex_encode(key_of(100).public_key, 32, key);
    make_log("exposed", (struct lies){.state = 1 << 4, .voters = 4, .silence = 3 << 4, .dissent = ~0u << 6});
    for (o.seed = 0; o.seed < 5; o.seed++) {
        gives(audit_replay, o, DSDN_E_ROOT, "after batch 8 differs");
        assert_null(strstr(printed, key));
    }
    o.from = "seq:9";
    gives(audit_replay, o, DSDN_E_INCOMPLETE, "only earlier batches can show who is wrong");
    o.from = NULL;
    assert_false(unlink("exposed.d/000000000004.checkpoint") || unlink("exposed.d/000000000006.checkpoint"));
    gives(audit_replay, o, DSDN_E_UNVERIFIED, "no_checkpoint\nneeds:        exposed.d/000000000004.checkpoint");
    assert_null(strstr(printed, key));
}

static void test_checkpoints_are_not_trusted(void **state)
{
    (void)state;
    make_log("root", (struct lies){.root = 1 << 4});
    gives(audit_replay, sampling("root", RANGES), DSDN_E_ROOT, "after batch 8 differs from the declared one");
    make_log("held", (struct lies){.state = 1 << 7});
    assert_int_equal(unlink("held.d/000000000002.checkpoint"), 0);
    gives(audit_replay, sampling("held", RANGES), DSDN_E_ROOT, "needs:        held.d/000000000002.checkpoint");
    assert_int_equal(unlink("held.d/000000000012.checkpoint"), 0); /* the one that would expose the lie */
    gives(audit_replay, sampling("held", RANGES), DSDN_E_UNVERIFIED, "needs:        held.d/000000000012.checkpoint");
    assert_null(strstr(printed, "probability"));
    make_log("early", (struct lies){.state = 1 << 1});
    make_log("swapped", (struct lies){0});
    assert_int_equal(rename("early.d/000000000002.checkpoint", "swapped.d/000000000002.checkpoint"), 0);
    gives(audit_replay, sampling("swapped", RANGES), DSDN_E_UNVERIFIED, "its root is not the declared one");
}

/* The false state has the same last batch as the true one, so only its root tells them apart. */
static void test_a_range_resumes_only_from_its_own_state(void **state)
{
    struct audit_options o = sampling("honest", 0);
    struct range range = {0};
    struct input input;
    (void)state;
    make_log("twin", (struct lies){.state = 1 << 1});
    o.out = o.err = stderr;
    o.verify = false;
    o.jobs = 1;
    assert_int_equal(input_open(&input, "honest", &o, &error), DSDN_OK);
    assert_int_equal(range_verify(&input, &o, &(struct range_request){.end = 3}, &range, &error), DSDN_OK);
    struct range_request rest = {.checkpoint = "twin.d/000000000002.checkpoint", .first = 3, .end = 5};
    assert_int_equal(range_verify(&input, &o, &rest, &range, &error), DSDN_E_ROOT);
    assert_int_equal(range.done.next, 3);
    rest.checkpoint = "honest.d/000000000002.checkpoint";
    assert_int_equal(range_verify(&input, &o, &rest, &range, &error), DSDN_OK);
    assert_true(range.done.first == 0 && range.done.next == 5);
    range_free(&range);
    input_close(&input);
}

/* Only the checkpoint says who is a validator, so a validator's declaration cannot confirm it. */
static void test_a_checkpoint_cannot_confirm_itself(void **state)
{
    (void)state;
    make_log("outsider", (struct lies){.outsider = true});
    gives(audit_replay, verifying("outsider"), DSDN_OK, "valid: batches 0 to 21");
    gives(audit_replay, sampling("outsider", RANGES + 1), DSDN_OK, "no fault in 10 of the 10 ranges");
}

/* A run from before batch 0 reports nothing as trusted. */
static void test_a_false_genesis_state(void **state)
{
    struct audit_options o = verifying("honest");
    (void)state;
    o.from = "checkpoint:honest.start";
    gives(audit_replay, o, DSDN_OK, "valid: batches 0 to 21");
    make_log("start", (struct lies){.start = true});
    o = verifying("start");
    assert_int_equal(dsdn_error_exit(run(audit_replay, o)), 3);
    o.from = "checkpoint:start.start";
    gives(audit_replay, o, DSDN_E_ROOT, "not the state that the genesis defines");
}

static void test_options_of_a_sample(void **state)
{
    struct audit_options o = sampling("honest", 99);
    (void)state;
    gives(audit_replay, o, DSDN_OK, "22 of 22 batches, 10 of 10 events");
    assert_non_null(strstr(printed, "verdict:      sampled: no fault in 10 of the 10 ranges"));
    o.from = "seq:4";
    o.to = "seq:15";
    gives(audit_replay, o, DSDN_OK, "5 of the 5 ranges in batches 5 to 14");
    o.expect_root = "0000000000000000000000000000000000000000000000000000000000000000";
    gives(audit_replay, o, DSDN_E_ROOT, "not the expected one");
    assert_null(strstr(printed, "--to"));
    o.to = NULL;
    gives(audit_replay, o, DSDN_E_ROOT, "name that with --to");
    o = sampling("honest", 0);
    gives(audit_replay, o, DSDN_E_USAGE, "--sample N or --confidence P");
    o.confidence = "0.9";
    o.of = "0.25";
    gives(audit_replay, o, DSDN_OK, "no fault in 5 of the 10 ranges");
    assert_non_null(strstr(printed, "at least 3 of the ranges (a share of 0.25) were wrong, this would have found one with probability 0.916666"));
    o.force = true;
    gives(audit_replay, o, DSDN_E_USAGE, "--force cannot be used with a sample");
    o.force = false;
    o.timeout = 5;
    gives(audit_replay, o, DSDN_E_USAGE, "--timeout only for --seed-from");
}

static void test_a_sample_has_the_bar_of_an_audit(void **state)
{
    struct audit_options o = sampling("honest", 2);
    (void)state;
    o.require = NULL;
    gives(audit_replay, o, DSDN_E_INCOMPLETE, "pass its --genesis");
    assert_null(strstr(printed, "sampled: no fault"));
    o.genesis = genesis_hex("honest");
    gives(audit_replay, o, DSDN_OK, "sampled: no fault");
    o.require = "included";
    gives(audit_replay, o, DSDN_E_INCOMPLETE, "below the required included");
}

/* ---- cosignatures ---- */

enum { ANN = 1, BEN, CY, STRANGER };

static void write_policy(unsigned threshold, const char *assurance, const int people[3])
{
    char text[512];
    int len = sprintf(text, "\xef\xbb\xbf# auditors\r\nthreshold %u\r\n\r\nassurance\t%s # or more\r\n", threshold, assurance);
    for (int i = 0; i < 3; i++) {
        char hex[65];
        struct dsdn_sign_key key = key_of((uint8_t)people[i]);
        dsdn_hex_encode(key.public_key, 32, hex);
        len += sprintf(text + len, "key %s Some Name\r\n", hex);
    }
    spew_private("policy", text);
}

static void offer(struct cosignature c, int person, bool forged)
{
    char line[COSIGNATURE_LINE_MAX];
    struct dsdn_sign_key key = key_of((uint8_t)person);
    cosignature_sign(&c, &key);
    if (forged) c.assurance = ASSURANCE_CANONICAL;
    FILE *file = fopen("offered", "a");
    fprintf(file, "\xef\xbb\xbf%.*s\r\n", (int)cosignature_format(&c, line) - 1, line);
    fclose(file);
}

static struct cosignature statement(const char *checkpoint)
{
    struct dsdn_checkpoint_info info;
    assert_int_equal(dsdn_checkpoint_info(&dsdn_io_system, checkpoint, &info, NULL), 0);
    struct cosignature c = {.sequence = info.sequence - 1, .assurance = ASSURANCE_AUTHORISED};
    memcpy(c.genesis, info.genesis, 32);
    memcpy(c.root, info.roots.state, 32);
    return c;
}

static void test_cosign(void **state)
{
    struct dsdn_sign_key key = key_of(ANN);
    struct cosignature c = statement("honest.d/000000000010.checkpoint");
    struct audit_options o = verifying("honest");
    char line[COSIGNATURE_LINE_MAX];
    uint8_t digest[32];
    size_t len;
    (void)state;
    assert_int_equal(dsdn_key_file_write("key", &key, NULL), 0);
    o.key = "key";
    o.output = "signed";
    o.genesis = genesis_hex("honest");
    o.require = "canonical";
    gives(audit_cosign, o, DSDN_E_INCOMPLETE, "below the required canonical");
    o.require = NULL;
    o.from = "checkpoint:honest.d/000000000010.checkpoint";
    gives(audit_cosign, o, DSDN_E_INCOMPLETE, "starts at the genesis");
    o.from = NULL;
    o.to = "seq:99";
    gives(audit_cosign, o, DSDN_E_INCOMPLETE, "before --to");
    o.to = "seq:10";
    make_log("forged", (struct lies){.signature = 1 << 2});
    o.arguments.items[0] = "forged";
    gives(audit_cosign, o, DSDN_E_SIGNATURE, "FAILED");
    assert_int_not_equal(access("signed", F_OK), 0);
    o.arguments.items[0] = "honest";
    gives(audit_cosign, o, DSDN_OK, "valid: batches 0 to 10");
    gives(audit_cosign, o, DSDN_E_EXISTS, "");

    struct evp h = evp_tagged("dsdn/cosign/1"); /* as docs/formats/cosignature.md says */
    evp_put(&h, c.genesis, 32);
    evp_number(&h, 10, 8);
    evp_put(&h, c.root, 32);
    evp_number(&h, 2, 1);
    evp_end(&h, digest);
    dsdn_sign(&key, digest, c.signature);
    memcpy(c.key, key.public_key, 32);
    uint8_t *written = slurp("signed", &len);
    assert_int_equal(len, cosignature_format(&c, line));
    assert_memory_equal(written, line, len);
    free(written);
}

static void test_cosigners(void **state)
{
    const struct cosignature good = statement("honest.d/000000000010.checkpoint");
    struct cosignature weak = good, foreign = good, later = good, other = good;
    struct audit_options last = verifying("honest");
    (void)state;
    weak.assurance = ASSURANCE_CONSISTENT;
    foreign.genesis[0] ^= 1;
    later.sequence++;
    other.root[0] ^= 1;
    last.cosigners = "policy";
    last.cosignatures = "offered";
    struct audit_options first = last;
    last.to = "seq:10";
    first.from = "checkpoint:honest.d/000000000010.checkpoint";
    write_policy(2, "authorised", (const int[]){ANN, BEN, CY});
    offer(good, ANN, false), offer(good, ANN, false), offer(good, STRANGER, false);
    offer(weak, BEN, false), offer(foreign, BEN, false), offer(later, BEN, false), offer(good, BEN, true), offer(other, BEN, true);
    gives(audit_replay, last, DSDN_E_UNVERIFIED, "1 of 3 cosigners confirmed the state after batch 10");
    gives(audit_replay, first, DSDN_E_UNVERIFIED, "assurance:    none");
    offer(other, CY, false);
    gives(audit_replay, last, DSDN_E_ROOT, "1 signed a different root");
    offer(good, BEN, false);
    gives(audit_replay, last, DSDN_OK, "for the state after batch 10; 1 signed a different root");
    gives(audit_replay, first, DSDN_OK, "valid: batches 11 to 21 are intact and signed by authorised keys; ");
    assert_non_null(strstr(printed, "; 2 of 3 cosigners"));
    first.from = "checkpoint:honest.d/000000000012.checkpoint";
    gives(audit_replay, first, DSDN_E_UNVERIFIED, "0 of 3 cosigners");
    first.to = "seq:99";
    gives(audit_replay, first, DSDN_E_INCOMPLETE, "assurance:    none");
    write_policy(2, "canonical", (const int[]){ANN, BEN, CY});
    assert_int_not_equal(run(audit_replay, last), DSDN_OK);
    write_policy(2, "authorised", (const int[]){ANN, BEN, ANN});
    gives(audit_replay, last, DSDN_E_USAGE, "line 7: this key is listed twice");
    write_policy(0, "authorised", (const int[]){ANN, BEN, CY});
    gives(audit_replay, last, DSDN_E_USAGE, "line 2: the threshold");
    write_policy(4, "authorised", (const int[]){ANN, BEN, CY});
    gives(audit_replay, last, DSDN_E_USAGE, "lists 3 keys");
    write_policy(1, "authorised", (const int[]){ANN, BEN, CY});
    last.cosignatures = "policy";
    gives(audit_replay, last, DSDN_E_MALFORMED, "line 2: expected");
}

/* Cosigners confirm the root in the header, which says nothing about the rows until it is recomputed. */
static void test_rows_of_a_cosigned_checkpoint(void **state)
{
    struct audit_options o = {AUDIT_DEFAULTS, .arguments = {{"info", "honest.d/000000000004.checkpoint"}, 2}, .cosigners = "policy",
                              .cosignatures = "offered"};
    size_t len;
    (void)state;
    write_policy(1, "authorised", (const int[]){ANN, BEN, CY});
    offer(statement(o.arguments.items[1]), ANN, false);
    gives(audit_checkpoint, o, DSDN_OK, "1 of 3");
    uint8_t *bytes = slurp(o.arguments.items[1], &len);
    bytes[len - 33] ^= 1;
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, o.arguments.items[1] = "changed", bytes, len, NULL), 0);
    free(bytes);
    gives(audit_checkpoint, o, DSDN_E_CHECKSUM, "a block of table");
    assert_null(strstr(printed, "1 of 3"));
}

static int setup(void **state)
{
    (void)state;
    work = scratch_make();
    if (dsdn_sign_self_test(NULL) || chdir(work.text)) return -1;
    make_log("honest", (struct lies){0});
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(printed);
    scratch_remove(&work);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bound),
        cmocka_unit_test(test_every_subset_is_equally_likely),
        cmocka_unit_test(test_faults_are_found_at_the_stated_rate),
        cmocka_unit_test(test_lies_that_no_seed_misses),
        cmocka_unit_test(test_a_second_root_of_the_sequencer_is_found),
        cmocka_unit_test(test_one_validator_spoils_no_sample),
        cmocka_unit_test(test_an_honest_dissenter_exposes_the_sequencer),
        cmocka_unit_test(test_checkpoints_are_not_trusted),
        cmocka_unit_test(test_a_range_resumes_only_from_its_own_state),
        cmocka_unit_test(test_a_checkpoint_cannot_confirm_itself),
        cmocka_unit_test(test_a_false_genesis_state),
        cmocka_unit_test(test_options_of_a_sample),
        cmocka_unit_test(test_a_sample_has_the_bar_of_an_audit),
        cmocka_unit_test(test_cosign),
        cmocka_unit_test(test_cosigners),
        cmocka_unit_test(test_rows_of_a_cosigned_checkpoint),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
