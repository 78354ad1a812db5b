/* rig.h: runs the commands of products/audit/audit.h in a scratch directory, on a small log whose every number is known.
 * Each file that includes it has a directory and a log of its own.
 *
 * Batch s of the log has the time 10 s + s seconds and the origin 100 + 10 * (s / 2).  Its first transaction has one event, which
 * is rejected with NODE_UNKNOWN.  Batches 2, 6 and 10 also declare the roots after 0, 4 and 8, and batch 7 repeats a nonce. */
#ifndef DSDN_TESTS_AUDIT_COMMANDS_RIG_H
#define DSDN_TESTS_AUDIT_COMMANDS_RIG_H

#include "tests/audit/commands/groups.h"
#include "tests/support/engine_util.h"
#include "tests/support/scratch.h"

#include "products/audit/audit.h"
#include "log/archive.h"
#include "log/index.h"
#include "log/store.h"
#include "roles/dsdn.h"
#include "statemachine/checkpoint.h"
#include "products/compute/audit/compute.h"

#include <jansson.h>

#define COUNT(array)  (sizeof(array) / sizeof *(array))
#define FIXTURE(name) DSDN_SOURCE_DIR "/replay-fixtures/" name
#define ZEROS         "0000000000000000000000000000000000000000000000000000000000000000"

/* Designated initialisers may override the defaults. */
#pragma GCC diagnostic ignored "-Woverride-init"
#define OPTIONS(...)    ((struct audit_options){AUDIT_DEFAULTS, __VA_ARGS__})
#define ON(source, ...) OPTIONS(.arguments = {{source}, 1}, __VA_ARGS__)

/* The log names a Celestia chain but has no proofs, so a verdict or an answer must ask for less. */
#define SIGNED(source, ...) ON(source, .require = "authorised", __VA_ARGS__)

enum { BATCHES = 12, EVENTS = 16, SIGNATURES = 25 };

typedef int command(const struct audit_options *options, struct dsdn_error *error);

static struct path work;
static char *outer_tmpdir;

/* ---- interruptions ---- */

static volatile sig_atomic_t stopped;
static uint64_t stop_after; /* units of progress; 0: never */

static inline void stop_when_due(void *self, const struct audit_step *step)
{
    (void)self;
    if (step && stop_after && step->done >= stop_after) stopped = 1;
}

/* ---- running ---- */

static struct {
    char *out, *err;
    size_t out_len;
    json_t *json; /* NULL if the output is not one JSON value */
    struct dsdn_error error;
} last;

static inline void forget_last(void)
{
    free(last.out);
    free(last.err);
    json_decref(last.json);
    memset(&last, 0, sizeof last);
}

static inline int run(command *function, struct audit_options o)
{
    size_t err_len;
    forget_last();
    last.error = (struct dsdn_error)DSDN_ERROR_INIT;
    o.optional = &audit_of_compute;
    o.out = open_memstream(&last.out, &last.out_len);
    o.err = open_memstream(&last.err, &err_len);
    o.stop = &stopped;
    if (!o.jobs) o.jobs = 1;
    if (!o.progress) o.progress = stop_when_due;
    int rc = function(&o, &last.error);
    fclose(o.out);
    fclose(o.err);
    last.json = json_loadb(last.out, last.out_len, 0, NULL);
    stopped = 0;
    stop_after = 0;
    return rc;
}

#define says(part)  check_text(last.out, part, true, __FILE__, __LINE__)
#define omits(part) check_text(last.out, part, false, __FILE__, __LINE__)
#define notes(part) check_text(last.err, part, true, __FILE__, __LINE__)
static inline void check_text(const char *text, const char *part, bool wanted, const char *file, int line)
{
    if ((strstr(text, part) != NULL) == wanted) return;
    print_error("expected %s\"%s\" in:\n%.900s\n", wanted ? "" : "no ", part, text);
    _fail(file, line);
}

/* `why` is a part of the error's message. */
#define succeeds(function, o)         check_run(function, o, DSDN_OK, "", __FILE__, __LINE__)
#define fails(function, o, code, why) check_run(function, o, code, why, __FILE__, __LINE__)
static inline void check_run(command *function, struct audit_options o, int code, const char *why, const char *file, int line)
{
    int rc = run(function, o);
    if (rc == code && strstr(last.error.message, why)) return;
    print_error("expected %s \"%s\", got %s \"%s\" and:\n%.500s\n", dsdn_error_name(code), why, dsdn_error_name(rc), last.error.message, last.out);
    _fail(file, line);
}

struct refused {
    struct audit_options options;
    int code;
    const char *why;
};

#define all_fail(function, rows) \
    for (size_t row_ = 0; row_ < COUNT(rows); row_++) fails(function, (rows)[row_].options, (rows)[row_].code, (rows)[row_].why)

/* The text lasts for seven more calls. */
__attribute__((format(printf, 1, 2))) static inline const char *formatted(const char *format, ...)
{
    static char texts[8][1024];
    static unsigned next;
    char *text = texts[next++ % COUNT(texts)];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof *texts, format, args);
    va_end(args);
    return text;
}

static inline const char *hex(const uint8_t hash[32])
{
    char text[65];
    dsdn_hex_encode(hash, 32, text);
    return formatted("%s", text);
}

/* ---- the output as JSON; a path is like "findings.0.code" ---- */

static inline json_t *member(const char *path)
{
    json_t *value = last.json;
    while (value && *path) {
        size_t len = strcspn(path, ".");
        value = json_is_array(value) ? json_array_get(value, strtoul(path, NULL, 10)) : json_object_getn(value, path, len);
        path += len + (path[len] == '.');
    }
    return value;
}

/* `expected` is JSON with single quotes in place of double ones. */
#define has(path, ...)         check_member(path, formatted(__VA_ARGS__), __FILE__, __LINE__)
#define has_number(path, n)    has(path, "%llu", (unsigned long long)(n))
#define has_string(path, text) has(path, "'%s'", text)
static inline void check_member(const char *path, const char *expected, const char *file, int line)
{
    char text[1024], *found = json_dumps(member(path), JSON_ENCODE_ANY | JSON_COMPACT);
    snprintf(text, sizeof text, "%s", expected);
    for (char *quote = text; (quote = strchr(quote, '\''));) *quote = '"';
    json_t *wanted = json_loads(text, JSON_DECODE_ANY, NULL);
    bool equal = json_equal(wanted, member(path));
    if (!equal) print_error("%s is %.400s, not %s\n", path, found ? found : "missing", text);
    json_decref(wanted);
    free(found);
    if (!equal) _fail(file, line);
}

/* The report without what is measured.  The caller releases it. */
static inline json_t *steady_report(void)
{
    json_t *report = json_deep_copy(last.json);
    assert_non_null(report);
    json_object_del(report, "seconds");
    json_object_del(report, "events_per_second");
    json_object_del(report, "batches_applied");
    json_object_del(report, "peak_rss_bytes");
    json_object_del(report, "apply_cpu_seconds");
    return report;
}

#define reports_the_same(expected) check_report(expected, __FILE__, __LINE__)
static inline void check_report(json_t *expected, const char *file, int line)
{
    json_t *report = steady_report(), *value;
    const char *key;
    bool equal = json_equal(report, expected);
    json_object_foreach(expected, key, value)
    {
        if (json_equal(value, json_object_get(report, key))) continue;
        char *texts[] = {json_dumps(json_object_get(report, key), JSON_ENCODE_ANY), json_dumps(value, JSON_ENCODE_ANY)};
        print_error("%s is %.400s, not %.400s\n", key, texts[0] ? texts[0] : "missing", texts[1]);
        free(texts[0]);
        free(texts[1]);
    }
    json_decref(report);
    if (!equal) _fail(file, line);
}

/* ---- files ---- */

static inline bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

/* The text lasts until the next call. */
static inline const char *file_text(const char *path)
{
    static char text[1 << 16];
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    assert_in_range(len, 0, sizeof text - 1);
    if (len) memcpy(text, bytes, len);
    text[len] = 0;
    free(bytes);
    return text;
}

static inline void copy_file(const char *from, const char *to)
{
    size_t len;
    uint8_t *bytes = slurp(from, &len);
    spew(to, bytes, len);
    free(bytes);
}

static inline bool same_files(const char *a, const char *b)
{
    size_t len_a, len_b;
    uint8_t *bytes_a = slurp(a, &len_a), *bytes_b = slurp(b, &len_b);
    bool same = len_a == len_b && memcmp(bytes_a, bytes_b, len_a) == 0;
    free(bytes_a);
    free(bytes_b);
    return same;
}

/* A negative offset counts from the end. */
static inline void flip(const char *path, long offset)
{
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    bytes[offset < 0 ? len - (size_t)-offset : (size_t)offset] ^= 1;
    spew(path, bytes, len);
    free(bytes);
}

static inline size_t count_of(const char *text, const char *part)
{
    size_t cnt = 0;
    for (; (text = strstr(text, part)); text += strlen(part)) cnt++;
    return cnt;
}

/* The name of a pipe that holds a small file.  The pipe stays open until the next call. */
static inline const char *piped(const char *path)
{
    static int ends[2] = {-1, -1};
    static char name[32];
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    if (ends[0] >= 0) close(ends[0]);
    assert_int_equal(pipe(ends), 0);
    assert_in_range(len, 1, fcntl(ends[1], F_GETPIPE_SZ));
    assert_int_equal(write(ends[1], bytes, len), len);
    close(ends[1]);
    free(bytes);
    snprintf(name, sizeof name, "/proc/self/fd/%d", ends[0]);
    return name;
}

/* ---- the log ---- */

struct flaws {           /* in a mask, bit s stands for batch s */
    unsigned signature;  /* the batch's signature is false */
    unsigned body;       /* the payload of its last event was changed after it was signed, */
    unsigned body_byte;  /* at this offset */
    unsigned root;       /* it declares a false root */
    unsigned extra;      /* it has one more transaction, by another author */
    unsigned missing;    /* a number of batches that the log lacks at its end */
    bool other_network;
};

struct made {
    char genesis[65], roots[BATCHES][65], hashes[BATCHES][65];
    uint64_t bytes[BATCHES];
};

static struct made honest; /* the archive "log"; "log.json" is its genesis, and "log.d" has its checkpoints after 0, 4 and 8 */

static inline void add_transaction(struct log *l, uint8_t author, uint64_t nonce)
{
    static const uint8_t node[32] = {7};
    struct dsdn_sign_key key = key_of(author);
    log_bundle(l, DSDN_BUNDLE_POOL, &key, nonce, 0);
    log_event(l, dsdn_EVENT_node_deregistered, 1, &(struct dsdn_ev_node_deregistered){.node_id = node});
    log_end(l);
}

static inline void add_declaration(struct log *l, uint64_t sequence, const char *root_hex)
{
    uint8_t root[32];
    assert_true(dsdn_hex_decode(root_hex, 32, root));
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(l, dsdn_EVENT_checkpoint_declared, 1, &(struct dsdn_ev_checkpoint_declared){sequence, root});
    log_end(l);
}

static inline void write_genesis(const struct dsdn_genesis *genesis, const char *path)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 1 << 16, 0);
    assert_int_equal(dsdn_genesis_write(genesis, &text, NULL), DSDN_OK);
    spew(path, (const uint8_t *)text.bytes, text.len);
    dsdn_text_free(&text);
}

/* Writes the archive NAME, the genesis NAME.json, and checkpoints in NAME.d. */
static inline struct made make_log(const char *name, struct flaws flaws)
{
    struct made made = {.genesis = ""};
    struct log l;
    struct dsdn_archive_writer *w;
    struct dsdn_roots roots;
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .primary = true, .members = flaws.other_network ? 3 : 0, .parameters = {{"attest_every", 4}}});
    struct dsdn_view genesis = {l.genesis.bytes, l.genesis.len};
    log_must(&l, dsdn_archive_create(&dsdn_io_system, name, &(struct dsdn_archive_options){.genesis = genesis}, &w, &l.error));
    dsdn_hex_encode(l.genesis.hash, 32, made.genesis);
    write_genesis(&l.genesis, formatted("%s.json", name));
    assert_int_equal(mkdir(formatted("%s.d", name), 0777), 0);
    for (unsigned s = 0; s < BATCHES - flaws.missing; s++) {
        l.next.time_ms = 10000 + 1000 * s;
        l.next.origin = (struct dsdn_origin){.height = 100 + 10 * (s / 2), .time_ms = 2000 + s / 2, .hash = {(uint8_t)(s / 2)}};
        l.next.cursor = (struct dsdn_cursor){l.next.origin.height, DSDN_CURSOR_END};
        add_transaction(&l, 1, s + 1);
        if (s % 4 == 2) add_declaration(&l, s - 2, flaws.root >> s & 1 ? made.genesis : made.roots[s - 2]);
        if (s == 7) add_transaction(&l, 1, s + 1);
        if (flaws.extra >> s & 1) add_transaction(&l, 2, s + 1);
        log_apply(&l);
        log_must(&l, dsdn_engine_root(l.engine, 1, &roots, &l.error));
        dsdn_hex_encode(roots.state, 32, made.roots[s]);
        dsdn_hex_encode(l.prepared.batch.hash, 32, made.hashes[s]);
        made.bytes[s] = l.batch_len;
        if (flaws.signature >> s & 1) l.batch[DSDN_HEADER_LEN] ^= 1;
        if (flaws.body >> s & 1) l.batch[l.prepared.ops[l.prepared.op_cnt - 1].payload + flaws.body_byte - l.batch] ^= 1;
        log_must(&l, dsdn_archive_append(w, l.batch, l.batch_len, &l.error));
        const char *checkpoint = formatted("%s.d/%012u.checkpoint", name, s);
        if (s % 4 == 0) log_must(&l, dsdn_checkpoint_write(l.engine, genesis, 1, &dsdn_io_system, checkpoint, NULL, &l.error));
    }
    log_must(&l, dsdn_archive_finish(w, NULL, &l.error));
    dsdn_archive_writer_close(w);
    log_close(&l);
    return made;
}

#define AFTER_4 "log.d/000000000004.checkpoint"
#define AFTER_8 "log.d/000000000008.checkpoint"

/* A log directory with a verified checkpoint and the batches after it, as a follower leaves it that deletes
 * old history. */
static inline void trim_log(const char *source, const char *checkpoint, const char *dir)
{
    struct dsdn_store *store;
    struct dsdn_checkpoint_info info;
    assert_int_equal(dsdn_checkpoint_info(&dsdn_io_system, checkpoint, &info, NULL), DSDN_OK);
    succeeds(audit_export, ON(source, .from = formatted("seq:%u", (unsigned)info.sequence),
                              .output = formatted("%s/", dir)));
    struct dsdn_checkpoint_row row = {.sequence = info.sequence - 1, .bytes = info.bytes, .verified = true};
    snprintf(row.name, sizeof row.name, "%012u.checkpoint", (unsigned)row.sequence);
    memcpy(row.root, info.roots.state, 32);
    memcpy(row.sha256, info.file_hash, 32);
    (void)mkdir(formatted("%s/checkpoints", dir), 0777);
    copy_file(checkpoint, formatted("%s/checkpoints/%s", dir, row.name));
    assert_int_equal(dsdn_store_open(dir, &(struct dsdn_store_options){.write = true}, &store, NULL, NULL), DSDN_OK);
    assert_int_equal(dsdn_index_put_checkpoint(dsdn_store_index(store), &row, NULL), DSDN_OK);
    assert_int_equal(dsdn_index_sync(dsdn_store_index(store), NULL), DSDN_OK);
    dsdn_store_close(store);
}

/* Batches 5 to 11 of "log". */
static inline void make_trimmed(const char *dir)
{
    trim_log("log", AFTER_4, dir);
}

/* Plays a story (docs/reference/fixtures.md) into the archive NAME. */
static inline void make_story(const char *name, const char *text, const char *more)
{
    assert_int_equal(mkdir(formatted("%s.story", name), 0777), 0);
    FILE *file = fopen(formatted("%s.story/story.txt", name), "w");
    assert_non_null(file);
    fprintf(file, "%s%s", text, more);
    assert_int_equal(fclose(file), 0);
    succeeds(audit_export, ON(formatted("%s.story", name), .output = name));
}

static inline int rig_open(void **state)
{
    (void)state;
    const char *tmpdir = getenv("TMPDIR");
    outer_tmpdir = tmpdir ? strdup(tmpdir) : NULL;
    work = scratch_make();
    if (chdir(work.text) || !getcwd(work.text, sizeof work.text)) return -1; /* plans name files without symbolic links */
    if (dsdn_sign_self_test(NULL) || mkdir("tmp", 0777) || setenv("TMPDIR", sub(&work, "tmp").text, 1)) return -1;
    honest = make_log("log", (struct flaws){0});
    return 0;
}

static inline int rig_close(void **state)
{
    (void)state;
    forget_last();
    int rc = outer_tmpdir ? setenv("TMPDIR", outer_tmpdir, 1) : unsetenv("TMPDIR");
    free(outer_tmpdir);
    scratch_remove(&work);
    return rc ? rc : chdir("/");
}

/* Every group runs this last. */
static inline void no_temporary_file_is_left(void **state)
{
    (void)state;
    assert_int_equal(scratch_count("tmp"), 0);
}

#endif
