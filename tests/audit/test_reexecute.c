/* link: --wrap=objects_find */
/* An auditor runs the workloads of a log again (`dsdn-replay --verify --reexecute`): nodes of every character
 * computed them, an honest one among them.  The log is a story (docs/reference/fixtures.md) with real
 * results, and the program reads it with nothing but a folder of files. */
#include "tests/support/scratch.h"
#include "tests/support/audit_util.h"
#include "tests/support/fail_call.h"

#include "products/compute/audit/objects.h"
#include "log/hash.h"
#include "log/sign.h"
#include "roles/work/queries.h"
#include "products/compute/workload/workload.h"
#include "products/compute/audit/compute.h"

#include <inttypes.h>
#include <jansson.h>
#include <sys/wait.h>

/* What a node does with a result before it stands by it. */
enum character { HONEST, FLIPS_OUTPUT, CHANGES_STORE, COUNTS_STEPS, SKIPS, CHARACTERS };
enum { WORKLOADS = 20, STEPS_MAX = 100000000, SHARED = 4 /* of so many one is for two nodes */ };

static struct dsdn_error error;
static struct path folder;
static char bin[PATH_MAX];

/* ---- what nodes say ---- */

struct said {
    struct dsdn_workload_ids ids;
    struct dsdn_wasm_commitment c;
    uint8_t roots[8][32];
    uint32_t root_cnt;
};

static void bytes_hash(const uint8_t *bytes, size_t len, struct dsdn_wasm_extent *area)
{
    area->len = len;
    dsdn_wasm_area_root(bytes, len, area->root);
}

/* A liar sticks to the end that he claims: his trace leads there. */
static void finish(struct said *s)
{
    struct dsdn_wasm_extent trace;
    dsdn_wasm_end_hash(s->c.steps, s->c.output_bytes, s->c.output_hash, s->c.store_after,
                       s->roots[s->root_cnt - 1]);
    bytes_hash(s->roots[0], 32 * (size_t)s->root_cnt, &trace);
    dsdn_wasm_trace_hash(&trace, s->c.trace_root);
}

static void twist(struct said *s, enum character who, const struct dsdn_answer *answer,
                  struct dsdn_view store)
{
    struct dsdn_wasm_extent area = {.len = 0};
    uint8_t *changed = malloc(answer->output.len + store.len + 1);
    assert_non_null(changed);
    if (who == FLIPS_OUTPUT) {
        memcpy(changed, answer->output.bytes, answer->output.len);
        changed[answer->output.len / 2] ^= 1;
        bytes_hash(changed, answer->output.len, &area);
        dsdn_wasm_output_hash(answer->status, answer->code, &area, s->c.output_hash);
    } else if (who == CHANGES_STORE) {
        memcpy(changed, store.bytes, store.len);
        changed[0]++;
        bytes_hash(changed, store.len, &area);
        dsdn_wasm_bytes_hash(&area, s->c.store_after);
    } else if (who == COUNTS_STEPS) {
        s->c.steps++;
    } else if (who == SKIPS) {
        dsdn_wasm_output_hash(DSDN_WASM_RETURNED, 0, &area, s->c.output_hash);
        memcpy(s->c.store_after, s->c.store_before, 32);
        s->c.output_bytes = 0;
        s->c.steps = 2;
    }
    free(changed);
    finish(s);
}

static void compute(struct said *s, const char *module, const char *input, const char *store,
                    enum character who)
{
    const char *const names[] = {module, input, store};
    struct dsdn_workload w = {.steps_max = STEPS_MAX};
    struct dsdn_view *const parts[] = {&w.module, &w.input, &w.store}, after;
    struct dsdn_answer answer;
    const uint8_t *roots;
    uint8_t *bytes[3];
    for (int i = 0; i < 3; i++)
        parts[i]->bytes = bytes[i] = slurp(sub(&folder, names[i]).text, &parts[i]->len);
    assert_int_equal(dsdn_workload_load(&w, &s->ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(&w, true, &error), 0);
    assert_int_equal(dsdn_workload_run(&w, &answer, &after, &error), 0);
    assert_int_equal(dsdn_wasm_commit(w.run, &s->c, &roots, &s->root_cnt, &error), 0);
    assert_in_range(s->root_cnt, 2, 8);
    memcpy(s->roots, roots, 32 * (size_t)s->root_cnt);
    twist(s, who, &answer, after);
    dsdn_workload_end(&w);
    for (int i = 0; i < 3; i++) free(bytes[i]);
}

/* ---- a story ---- */

/* The hash or the public key that a story calls so. */
static const uint8_t *named(const char *name, uint8_t out[32])
{
    struct dsdn_sign_key key;
    dsdn_tagged("dsdn/fixture/1", name, strlen(name), out);
    if (name[0] == '%') return out;
    dsdn_sign_key_from_seed(&key, out);
    memcpy(out, key.public_key, 32);
    return out;
}

static const char *hex(const uint8_t hash[32])
{
    static char text[8][65];
    static int next;
    next = (next + 1) % 8;
    dsdn_hex_encode(hash, 32, text[next]);
    return text[next];
}

/* A network of nodes, each with an operator of its own; sara has work for them, dave doubts. */
static FILE *story_begin(const char *name, int protocol, int nodes, int workloads)
{
    struct path dir = sub(&folder, name);
    assert_int_equal(mkdir(dir.text, 0777), 0);
    FILE *f = fopen(sub(&dir, "story.txt").text, "w");
    assert_non_null(f);
    fprintf(f, "title  Results\nwhy    An auditor runs them again.\nprotocol %d.0.0\nlevel  2\n", protocol);
    if (protocol > 2) fprintf(f, "parameter ring_wait_ms 0\n");
    fprintf(f, "keys sara dave");
    for (int i = 0; i < nodes; i++) fprintf(f, " node%d olga%d", i, i);
    fprintf(f, "\nhashes tls film doubt");
    for (int i = 0; i < workloads; i++) fprintf(f, " job%d", i);
    fprintf(f, "\nparameter stake_min_reguler 0\nparameter storage_price 0\nparameter receipt_min "
               "1\nparameter row_fee 0\n"
               "account sara 1000\naccount dave 1000\n\nbatch\n");
    for (int i = 0; i < nodes; i++)
        fprintf(f,
                "  bundle author=olga%d nonce=1\n    event NodeRegistered {\"node_id\": \"$node%d\", "
                "\"zone\": \"eu-1\", "
                "\"node_sig\": \"sign:node%d\", \"operator\": \"$olga%d\", \"role\": 1, \"node_class\": 0, "
                "\"address\": "
                "\"node.example:4000\", \"capacity_gb\": 100, \"tls_fingerprint\": \"%%tls\", "
                "\"tls_not_after\": \"@300d\", "
                "\"binding_expiry\": \"@300d\", \"label\": \"\"}\n",
                i, i, i, i);
    for (int i = 0; i < nodes; i++)
        fprintf(f,
                "  bundle author=node%d nonce=1\n    event WorkerDeclared {\"node_id\": \"$node%d\", \"slots\": 16, "
                "\"programs\": 1, \"cpu\": 1, \"memory_mb\": 64, \"gpu\": 0}\n",
                i, i);
    fprintf(
        f,
        "  bundle author=sara nonce=1\n    event ObjectDeclared {\"object\": \"%%film\", \"owner\": "
        "\"$sara\", \"size\": "
        "\"0\", \"chunk_count\": 0, \"rf\": 1, \"visibility\": 0, \"enc\": 1}\nobject movie sara %%film\n");
    for (int i = 0; i < workloads; i++) fprintf(f, "workload work%d sara %%job%d\n", i, i);
    fprintf(f, "game game dave %%doubt\nbatch name=orders\n  bundle author=sara nonce=2\n");
    return f;
}

static void put_order(FILE *f, int number, const struct said *s, int kind, int replicas)
{
    static const uint8_t zero[32];
    fprintf(f,
            "    event WorkloadSubmitted {\"workload\": \"%%job%d\", \"kind\": %d, \"module\": \"%%movie\", "
            "\"input\": \"%s\", "
            "\"store\": \"%s\", \"program\": \"%s\", \"input_hash\": \"%s\", \"state_root_before\": \"%s\", "
            "\"steps_max\": "
            "\"%d\", \"cpu\": 1, \"memory_mb\": 64, \"disk_gb\": 0, \"gpu\": 0, \"deadline\": \"@+1h\", "
            "\"max_fee\": \"1t\", "
            "\"replicas\": %d, \"consensus\": 0}\n",
            number, kind, hex(zero), hex(zero), hex(kind == 1 ? s->ids.program : zero),
            hex(s->ids.input_hash), hex(s->ids.state_root), kind == 1 ? STEPS_MAX : 0, replicas);
}

/* The log takes the planned node, and what the others say changes nothing. */
static void put_assignments(FILE *f, int nodes, int workloads)
{
    fprintf(f, "  authority\n");
    for (int i = 0; i < workloads; i++)
        for (int k = 0; k < nodes; k++)
            fprintf(f,
                    "    event WorkloadAssigned {\"workload\": \"%%work%d\", \"node\": \"$node%d\", "
                    "\"deadline\": \"@+30m\"}\n",
                    i, k);
}

static void put_result(FILE *f, int number, const struct said *s, bool traced)
{
    static const uint8_t zero[32];
    fprintf(f,
            "    event ExecutionCommitted {\"workload\": \"%%work%d\", \"input_hash\": \"%s\", "
            "\"output_hash\": \"%s\", "
            "\"state_root_before\": \"%s\", \"state_root_after\": \"%s\", \"trace_root\": \"%s\", "
            "\"output_bytes\": \"%" PRIu64 "\", \"instructions\": \"%" PRIu64 "\", \"runtime\": 1}\n",
            number, hex(s->c.input_hash), hex(s->c.output_hash), hex(s->c.store_before),
            hex(s->c.store_after), hex(traced ? s->c.trace_root : zero), s->c.output_bytes, s->c.steps);
}

static void put_sealed(FILE *f, int number, int node, const struct said *s)
{
    const struct dsdn_work_found found = {s->c.output_hash, s->c.store_after, s->c.trace_root,
                                          s->c.output_bytes, s->c.steps};
    uint8_t sara[32], job[32], key[32], id[32], seal[32];
    char name[16];
    snprintf(name, sizeof name, "%%job%d", number);
    dsdn_work_key(named("sara", sara), named(name, job), key);
    snprintf(name, sizeof name, "node%d", node);
    dsdn_work_seal(named(name, id), key, &found, seal);
    fprintf(f, "    event RedundantResultPosted {\"workload\": \"%%work%d\", \"result\": \"%s\"}\n", number,
            hex(seal));
}

/* ---- the auditor ---- */

/* Runs `dsdn-replay ARGUMENTS` in the folder; returns what it printed. */
static json_t *replay(int ends, const char *arguments)
{
    char command[3 * PATH_MAX];
    json_error_t why;
    snprintf(command, sizeof command, "cd %s && %s/dsdn-replay %s >out 2>err", folder.text, bin, arguments);
    int status = system(command);
    if (!WIFEXITED(status) || WEXITSTATUS(status) != ends) {
        size_t len;
        uint8_t *err = slurp(sub(&folder, "err").text, &len);
        fail_msg("ended with %d, not %d: %s\n%.*s", WEXITSTATUS(status), ends, arguments, (int)len,
                 (const char *)err);
    }
    json_t *out = json_load_file(sub(&folder, "out").text, 0, &why);
    if (!out) fail_msg("%s: %s", arguments, why.text);
    return out;
}

/* The report is as the schema says, too. */
static json_t *audit(int ends, const char *arguments)
{
    char command[3 * PATH_MAX];
    json_t *report = replay(ends, arguments), *results = json_incref(json_object_get(report, "results"));
    snprintf(command, sizeof command, "%s/test_schema replay <%s/out", bin, folder.text);
    assert_int_equal(system(command), 0);
    assert_non_null(results);
    json_decref(report);
    return results;
}

static json_int_t number(const json_t *results, const char *key)
{
    return json_integer_value(json_object_get(results, key));
}

static bool says(const json_t *object, const char *key, const char *text)
{
    const char *is = json_string_value(json_object_get(object, key));
    return is && strcmp(is, text) == 0;
}

/* ---- nodes of every character ---- */

static struct said truth[CHARACTERS];

static int character_of(const json_t *result)
{
    for (int k = 0; k < CHARACTERS; k++) {
        char node[16], operator[16];
        uint8_t id[32];
        snprintf(node, sizeof node, "node%d", k);
        snprintf(operator, sizeof operator, "olga%d", k);
        if (!says(result, "node", hex(named(node, id)))) continue;
        assert_true(says(result, "operator", hex(named(operator, id))));
        return k;
    }
    fail_msg("nobody's node");
    return -1;
}

static void write_characters(void)
{
    FILE *f = story_begin("log", 2, CHARACTERS, WORKLOADS + 1);
    for (int k = 0; k < CHARACTERS; k++)
        compute(&truth[k], "a module", "an input", "a store", (enum character)k);
    for (int i = 0; i < WORKLOADS; i++) put_order(f, i, &truth[0], 1, i % SHARED ? 0 : 2);
    put_assignments(f, CHARACTERS, WORKLOADS);
    fprintf(f, "batch name=sealed time=+1m\n");
    for (int k = 0; k < CHARACTERS; k++) {
        fprintf(f, "  bundle author=node%d nonce=2\n", k);
        for (int i = 0; i < WORKLOADS; i += SHARED) put_sealed(f, i, k, &truth[k]);
    }
    fprintf(f, "batch name=said\n");
    for (int k = 0; k < CHARACTERS; k++) {
        fprintf(f, "  bundle author=node%d nonce=3\n", k);
        for (int i = 0; i < WORKLOADS; i++) put_result(f, i, &truth[k], true);
    }
    /* Nobody can run this one again. */
    fprintf(f, "batch name=other\n  bundle author=sara nonce=3\n");
    put_order(f, WORKLOADS, &truth[0], 2, 0);
    fprintf(f, "  authority\n");
    for (int k = 0; k < CHARACTERS; k++)
        fprintf(f,
                "    event WorkloadAssigned {\"workload\": \"%%work%d\", \"node\": \"$node%d\", "
                "\"deadline\": \"@+30m\"}\n",
                WORKLOADS, k);
    fprintf(f, "batch name=end\n");
    for (int k = 0; k < CHARACTERS; k++) {
        fprintf(f, "  bundle author=node%d nonce=4\n", k);
        put_result(f, WORKLOADS, &truth[0], false);
    }
    assert_int_equal(fclose(f), 0);
}

/* How many results the log has of the honest node. */
static json_int_t by_honest(void)
{
    uint8_t id[32];
    const char *node = hex(named("node0", id));
    json_t *rows = replay(0, "query log --at seq:3 --table workload --format json"), *row;
    json_int_t cnt = 0;
    size_t i;
    json_array_foreach(rows, i, row)
    {
        cnt += says(row, "node", node) + says(row, "second", node) + says(row, "third", node);
    }
    json_decref(rows);
    return cnt;
}

static void each_liar_is_named(void **unused)
{
    (void)unused;
    static const char *const fields[CHARACTERS] = {
        [FLIPS_OUTPUT] = "output_hash trace_root",
        [CHANGES_STORE] = "state_root_after trace_root",
        [COUNTS_STEPS] = "instructions trace_root",
        [SKIPS] = "output_hash output_bytes state_root_after instructions trace_root"};
    json_int_t named_cnt[CHARACTERS] = {0}, sealed = 0, last = 0;
    json_t *results = audit(3, "--verify log --to seq:3 --reexecute --objects . --json"), *one;
    size_t i, k;
    json_array_foreach(json_object_get(results, "false"), i, one)
    {
        char list[200] = "";
        const json_t *differs = json_object_get(one, "differs"), *step = json_object_get(one, "first_step");
        int who = character_of(one);
        for (k = 0; k < json_array_size(differs); k++)
            snprintf(list + strlen(list), sizeof list - strlen(list), "%s%s", k ? " " : "",
                     json_string_value(json_array_get(differs, k)));
        assert_int_not_equal(who, HONEST);
        named_cnt[who]++;
        if (strcmp(list, "result") == 0) {
            sealed++;
            assert_true(json_is_null(step));
            continue;
        }
        assert_string_equal(list, fields[who]);
        assert_int_equal(json_integer_value(step), truth[who].c.steps);
    }
    for (k = HONEST + 1; k < CHARACTERS; k++) assert_true(named_cnt[k] > 0), last += named_cnt[k];
    assert_true(sealed > 0);
    assert_int_equal(number(results, "wrong"), last);
    assert_true(number(results, "good") > 0);
    assert_int_equal(number(results, "good"), by_honest());
    assert_int_equal(number(results, "good") + last, WORKLOADS + WORKLOADS / SHARED);
    assert_int_equal(number(results, "not_run"), 0);
    json_decref(results);
}

/* What is not there is told, and a lie outweighs it. */
static void what_cannot_be_run_is_counted(void **unused)
{
    (void)unused;
    json_t *results = audit(3, "--verify log --reexecute --objects . --json -j 1");
    assert_int_equal(number(results, "not_run"), 1);
    assert_true(says(json_array_get(json_object_get(results, "missing"), 0), "why",
                     "only redundant executors can confirm the result of a Linux program"));
    json_decref(results);
    static const char *const files[][2] = {{"a module", "its module is not in --objects"},
                                           {"an input", "its input is not in --objects"},
                                           {"a store", "its store is not in --objects"}};
    for (size_t i = 0; i < 3; i++) {
        struct path there = sub(&folder, files[i][0]), away = sub(&folder, "log/away");
        assert_int_equal(rename(there.text, away.text), 0);
        results = audit(6, "--verify log --to seq:3 --reexecute --objects . --json");
        assert_int_equal(number(results, "not_run"), WORKLOADS + WORKLOADS / SHARED);
        assert_true(says(json_array_get(json_object_get(results, "missing"), 0), "why", files[i][1]));
        json_decref(results);
        assert_int_equal(rename(away.text, there.text), 0);
    }
}

/* ---- a long run ---- */

/* The log has one hash of a long trace.  In a game the node names its states, and then everybody sees where
 * it left the run: here from the third state on. */
static void a_game_shows_the_first_false_state(void **unused)
{
    (void)unused;
    struct said s;
    compute(&s, "long module", "long input", "a store", HONEST);
    assert_int_equal(s.root_cnt, 4);
    s.c.output_hash[0] ^= 1;
    s.roots[2][0] ^= 1;
    finish(&s);
    FILE *f = story_begin("long", 2, 1, 1);
    put_order(f, 0, &s, 1, 0);
    put_assignments(f, 1, 1);
    fprintf(f, "batch name=said time=+1m\n  bundle author=node0 nonce=2\n");
    put_result(f, 0, &s, true);
    fprintf(f,
            "batch name=game\n  bundle author=dave nonce=1\n    event ChallengeOpened {\"challenge\": "
            "\"%%doubt\", \"workload\": "
            "\"%%work0\", \"kind\": 1, \"bond\": \"100t\"}\n  bundle author=node0 nonce=3\n    event "
            "BisectionMove {\"game\": "
            "\"%%game\", \"lo\": \"0\", \"pick\": 0, \"roots\": [\"%s\", \"%s\", \"%s\", \"%s\"]}\n",
            hex(s.roots[0]), hex(s.roots[1]), hex(s.roots[2]), hex(s.roots[3]));
    assert_int_equal(fclose(f), 0);
    json_t *results = audit(3, "--verify long --to seq:2 --reexecute --objects . --json");
    const json_t *lie = json_array_get(json_object_get(results, "false"), 0);
    assert_true(json_is_null(json_object_get(lie, "first_step")));
    json_decref(results);
    results = audit(3, "--verify long --reexecute --objects . --json");
    lie = json_array_get(json_object_get(results, "false"), 0);
    assert_int_equal(json_integer_value(json_object_get(lie, "first_step")), 2 * DSDN_WASM_INTERVAL);
    json_decref(results);
}

/* ---- the report as text ---- */

static volatile sig_atomic_t stopped;

static void reports(const char *story, const char *from, int code, const char *counts, const char *line)
{
    struct path source = sub(&folder, story);
    struct audit_options o = {AUDIT_DEFAULTS,    .arguments = {{*story == '/' ? story : source.text}, 1},
                              .from = from,      .verify = true,
                              .reexecute = true, .objects = folder.text, .optional = &audit_of_compute,
                              .stop = &stopped,  .require = "authorised"};
    char *text = output_of(audit_replay, o, code);
    if (!strstr(text, counts) || !strstr(text, line))
        fail_msg("expected \"%s\" and \"%s\" in:\n%s", counts, line, text);
    free(text);
}

/* Four batches, after which a workload for two nodes has its sealed result.  `sealed` NULL: the seal is all
 * zeros. */
static void put_attempt(FILE *f, int nonce, const struct said *order, const struct said *sealed)
{
    put_order(f, 0, order, 1, 2);
    fprintf(f, "batch\nbatch\n");
    put_assignments(f, 2, 1);
    fprintf(f, "batch\n");
    for (int k = 0; k < 2; k++) {
        fprintf(f, "  bundle author=node%d nonce=%d\n", k, nonce);
        if (sealed)
            put_sealed(f, 0, k, sealed);
        else
            fprintf(f, "    event RedundantResultPosted {\"workload\": \"%%work0\", \"result\": \"%064d\"}\n",
                    0);
    }
}

static void end_with_result(FILE *f, const struct said *s)
{
    fprintf(f, "batch\n");
    for (int k = 0; k < 2; k++) {
        fprintf(f, "  bundle author=node%d nonce=4\n", k);
        put_result(f, 0, s, true);
    }
    assert_int_equal(fclose(f), 0);
}

static void write_pair(const char *name, int protocol, enum character first, const struct said *sealed)
{
    FILE *f = story_begin(name, protocol, 2, 1);
    put_attempt(f, 2, &truth[HONEST], sealed);
    end_with_result(f, &truth[first]);
}

#define ONE_OF_TWO "2: 1 reproduced, 1 false, 0 not run\nfalse result: workload "

static void nodes_that_agree_count_once_each(void **unused)
{
    (void)unused;
    write_pair("agreed", 3, HONEST, &truth[HONEST]);
    reports("agreed", NULL, DSDN_OK, "2: 2 reproduced, 0 false, 0 not run\n", "");
    reports("agreed", "seq:5", DSDN_OK, "2: 2 reproduced, 0 false, 0 not run\n", "");
}

static void seals_are_checked_although_a_disagreement_discards_them(void **unused)
{
    (void)unused;
    write_pair("second", 3, HONEST, &truth[FLIPS_OUTPUT]);
    reports("second", NULL, DSDN_E_PROOF, ONE_OF_TWO, ": result is wrong; it is sealed");
    write_pair("first", 3, SKIPS, &truth[HONEST]);
    reports("first", NULL, DSDN_E_PROOF, ONE_OF_TWO,
            "instructions, trace_root; the first wrong state is after 2 steps\n");
}

static void a_seal_of_zeros_is_false(void **unused)
{
    (void)unused;
    write_pair("zeros", 2, HONEST, NULL);
    reports("zeros", NULL, DSDN_E_PROOF, ONE_OF_TWO, "1 of 2 results failed re-execution");
}

static void a_seal_is_not_held_against_a_later_workload_with_the_same_key(void **unused)
{
    struct said other;
    (void)unused;
    compute(&other, "a module", "a store", "an input", HONEST);
    FILE *f = story_begin("reused", 2, 2, 1);
    put_attempt(f, 2, &other, &other);
    fprintf(f, "batch time=+100d\nbatch\n  bundle author=sara nonce=3\n");
    put_attempt(f, 3, &truth[HONEST], &truth[HONEST]);
    end_with_result(f, &truth[HONEST]);
    reports("reused", NULL, DSDN_OK, "3: 3 reproduced, 0 false, 0 not run\n", "");
}

static void seals_without_a_commitment_are_checked(void **unused)
{
    struct said other;
    (void)unused;
    compute(&other, "a module", "a store", "an input", HONEST);
    for (int lie = 0; lie < 2; lie++) {
        FILE *f = story_begin(lie ? "lone lie" : "lone", 2, 2, 1);
        put_attempt(f, 2, &other, &other);
        fprintf(f, "batch time=+100d\nbatch\n  bundle author=sara nonce=3\n");
        put_attempt(f, 3, &truth[HONEST], &truth[lie ? SKIPS : HONEST]);
        assert_int_equal(fclose(f), 0);
    }
    reports("lone", NULL, DSDN_OK, "2: 2 reproduced, 0 false, 0 not run\n", "");
    reports("lone lie", NULL, DSDN_E_PROOF, ONE_OF_TWO, ": result is wrong; it is sealed");
}

static void a_matrix_product_is_named_as_such(void **unused)
{
    (void)unused;
    reports(DSDN_SOURCE_DIR "/replay-fixtures/v5-matrix", NULL, DSDN_E_INCOMPLETE,
            "3: 0 reproduced, 0 false, 3 not run\nnot run: ", ": matrix products are not re-executed\n");
}

static void copy(const char *from, const char *name)
{
    size_t len;
    uint8_t *bytes = slurp(from, &len);
    spew(sub(&folder, name).text, bytes, len);
    free(bytes);
}

static int setup(void **unused)
{
    static const uint8_t zeros[16];
    (void)unused;
    ssize_t len = readlink("/proc/self/exe", bin, sizeof bin - 1);
    if (len <= 0) return -1;
    bin[len] = 0;
    *strrchr(bin, '/') = 0;
    folder = scratch_make();
    copy(DSDN_WASM_FILES "/judged.wasm", "a module");
    copy(DSDN_WASM_FILES "/writes.wasm", "long module");
    spew(sub(&folder, "an input").text, (const uint8_t *)"what it reads", 13);
    spew(sub(&folder, "long input").text, zeros, sizeof zeros);
    spew(sub(&folder, "a store").text, (const uint8_t *)"what it kept", 12);
    write_characters();
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    scratch_remove(&folder);
    return 0;
}

/* One node commits to the results.  If `listed` is one of them, it then lists its states in a game. */
static void write_results(const char *name, const struct said *s, int cnt, const struct said *listed)
{
    FILE *f = story_begin(name, 2, 1, cnt);
    for (int i = 0; i < cnt; i++) put_order(f, i, &s[i], 1, 0);
    put_assignments(f, 1, cnt);
    fprintf(f, "batch time=+1m\n  bundle author=node0 nonce=2\n");
    for (int i = 0; i < cnt; i++) put_result(f, i, &s[i], true);
    if (listed) {
        fprintf(f,
                "batch\n  bundle author=dave nonce=1\n"
                "    event ChallengeOpened {\"challenge\": \"%%doubt\", \"workload\": \"%%work%d\", "
                "\"kind\": 1, \"bond\": \"100t\"}\n"
                "  bundle author=node0 nonce=3\n    event BisectionMove {\"game\": \"%%game\", \"roots\": [",
                (int)(listed - s));
        for (uint32_t i = 0; i < listed->root_cnt; i++)
            fprintf(f, "%s\"%s\"", i ? ", " : "", hex(listed->roots[i]));
        fprintf(f, "]}\n");
    }
    assert_int_equal(fclose(f), 0);
}

/* Each claims three intervals for a run that ends in the first. */
static void a_list_of_states_belongs_to_the_result_with_its_hash(void **unused)
{
    static const struct {
        uint8_t false_states[2];
        uint64_t first_step; /* 0: unknown */
    } rows[] = {{{0, 1}, 0},
                {{1, 1}, DSDN_WASM_INTERVAL},
                {{1, 1}, DSDN_WASM_INTERVAL},
                {{0, 0}, 3 * DSDN_WASM_INTERVAL}};
    struct said s[4];
    (void)unused;
    for (int i = 0; i < 4; i++) {
        s[i] = truth[HONEST];
        s[i].c.steps = 3 * DSDN_WASM_INTERVAL;
        s[i].root_cnt = 4;
        memcpy(s[i].roots[2], s[i].roots[1], 32);
        for (int k = 0; k < 2; k++) s[i].roots[1 + k][0] ^= rows[i].false_states[k];
        finish(&s[i]);
    }
    write_results("padded", s, 4, &s[1]);
    json_t *results = audit(3, "--verify padded --reexecute --objects . --json");
    assert_int_equal(number(results, "wrong"), 4);
    for (size_t i = 0; i < 4; i++) {
        const json_t *lie = json_array_get(json_object_get(results, "false"), i);
        assert_int_equal(number(lie, "first_step"), rows[i].first_step);
        assert_int_equal(number(lie, "seq"), 2);
    }
    json_decref(results);
}

static void a_true_end_is_not_named_as_the_wrong_state(void **unused)
{
    struct said s = truth[HONEST];
    (void)unused;
    s.c.trace_root[31] ^= 1;
    write_results("trace", &s, 1, NULL);
    reports("trace", NULL, DSDN_E_PROOF, "1 false", ": trace_root; the log does not show which state");
}

static void an_empty_input_or_store_needs_no_file(void **unused)
{
    struct said s;
    (void)unused;
    spew_private(sub(&folder, "log/empty").text, "");
    (void)unlink(sub(&folder, "err").text); /* it may be empty too */
    compute(&s, "a module", "log/empty", "log/empty", HONEST);
    write_results("empty", &s, 1, NULL);
    reports("empty", NULL, DSDN_OK, "1: 1 reproduced", "");
}

static void another_order_leaves_a_seal_waiting(void **unused)
{
    (void)unused;
    FILE *f = story_begin("waiting", 2, 2, 2);
    put_attempt(f, 2, &truth[HONEST], &truth[HONEST]);
    fprintf(f, "batch\n  bundle author=sara nonce=3\n");
    put_order(f, 1, &truth[HONEST], 1, 0);
    end_with_result(f, &truth[HONEST]);
    reports("waiting", NULL, DSDN_OK, "2: 2 reproduced", "");
}

/* What happens after the folder was read. */
static enum mishap { NO_MISHAP, REMOVED, CHANGED, STOPPED } mishap;

INSTEAD(const char *, objects_find, (const struct objects *o, const uint8_t hash[32]))
{
    if (mishap == STOPPED) stopped = 1;
    if (mishap == CHANGED && dsdn_equal32(hash, truth[HONEST].ids.state_root))
        hash = truth[HONEST].ids.input_hash;
    return mishap == REMOVED ? "" : __real_objects_find(o, hash);
}

static void trouble_of_the_auditor_is_not_held_against_a_node(void **unused)
{
    (void)unused;
    write_results("single", &truth[HONEST], 1, NULL);
    mishap = REMOVED;
    reports("single", NULL, DSDN_E_INCOMPLETE, "0 false, 1 not run", "can no longer be read");
    mishap = CHANGED;
    reports("single", NULL, DSDN_E_INCOMPLETE, "0 false, 1 not run", "has changed");
    mishap = STOPPED;
    reports("single", NULL, DSDN_E_INTERRUPTED, "0 false, 1 not run", "interrupted during re-execution");
    mishap = NO_MISHAP;
    stopped = 0;
}

static void objects_are_the_regular_files_of_a_folder(void **unused)
{
    enum { FILES = 70 };
    const struct path dir = sub(&folder, "objects");
    sig_atomic_t stop = 0;
    const struct audit_options o = {.objects = dir.text, .stop = &stop};
    struct objects *objects;
    uint8_t hashes[FILES][32] = {{0}};
    (void)unused;
    assert_int_equal(objects_open(&o, &objects, &error), DSDN_E_NOT_FOUND);
    assert_false(mkdir(dir.text, 0777) || symlink("nowhere", sub(&dir, "dangling").text));
    spew_private(sub(&dir, "huge").text, "");
    assert_int_equal(truncate(sub(&dir, "huge").text, DSDN_WASM_STORE_MAX + 1), 0);
    assert_int_equal(objects_open(&o, &objects, &error), DSDN_OK);
    assert_null(objects_find(objects, hashes[0]));
    objects_free(objects);
    for (uint8_t i = 0; i < FILES; i++) {
        dsdn_workload_hash((struct dsdn_view){&i, 1}, hashes[i]);
        spew(sub(&dir, hex(hashes[i])).text, &i, 1);
    }
    assert_int_equal(objects_open(&o, &objects, &error), DSDN_OK);
    for (int i = 0; i < FILES; i++)
        assert_string_equal(objects_find(objects, hashes[i]), sub(&dir, hex(hashes[i])).text);
    objects_free(objects);
    stop = 1;
    assert_int_equal(objects_open(&o, &objects, &error), DSDN_E_INTERRUPTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_liar_is_named),
        cmocka_unit_test(what_cannot_be_run_is_counted),
        cmocka_unit_test(a_game_shows_the_first_false_state),
        cmocka_unit_test(nodes_that_agree_count_once_each),
        cmocka_unit_test(seals_are_checked_although_a_disagreement_discards_them),
        cmocka_unit_test(a_seal_of_zeros_is_false),
        cmocka_unit_test(a_seal_is_not_held_against_a_later_workload_with_the_same_key),
        cmocka_unit_test(seals_without_a_commitment_are_checked),
        cmocka_unit_test(a_list_of_states_belongs_to_the_result_with_its_hash),
        cmocka_unit_test(a_true_end_is_not_named_as_the_wrong_state),
        cmocka_unit_test(an_empty_input_or_store_needs_no_file),
        cmocka_unit_test(another_order_leaves_a_seal_waiting),
        cmocka_unit_test(trouble_of_the_auditor_is_not_held_against_a_node),
        cmocka_unit_test(objects_are_the_regular_files_of_a_folder),
        cmocka_unit_test(a_matrix_product_is_named_as_such)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
