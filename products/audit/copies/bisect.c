/* bisect.c: `bisect`: the first batch where two logs, or two programs on a log, part, found by halving.
 *
 * A batch names the hash of the one before it: where batch N is the same in two logs, all before it are.  So
 * hashes are enough to find where they part.  A copy can be damaged behind them, so two logs are called equal only when
 * every body has its hash.  What two programs make of them is compared by state roots, which each program is asked for. */
#include "products/audit/audit.h"
#include "products/audit/copies/bisect_builds.h"
#include "products/audit/decide/words.h"
#include "products/audit/derive/celestia.h"
#include "views/modules/catalogue_load.h"
#include "views/output.h"
#include "products/audit/derive/session.h"
#include "products/audit/tell/members.h"

#include "log/json.h"
#include "log/text/number.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

#define ANSWER_MAX ((size_t)64 << 20)

struct half {
    char name[OUTPUT_PATH_MAX]; /* of the source */
    const char *engine;         /* program that replays it; NULL: this one */
    struct input input;
    struct dsdn_buffer buffer;
};

struct bisection {
    const struct audit_options *options;
    struct half halves[2];
    bool roots;           /* compare state roots, not hashes of batches */
    uint64_t first, last; /* of the batches that both have */
    bool longer;          /* one has more */
    uint64_t found;
    bool parts;
    bool earlier; /* they diverge before `first`; with `roots`, they may */
    unsigned steps;
    uint8_t marks[2][32]; /* of the batch that was looked at last */
};

/* ---- one mark -------------------------------------------------------------------------------- */

static int own_root(const struct audit_options *o, struct half *h, uint64_t sequence, uint8_t out[32],
                    struct dsdn_error *error)
{
    struct session session = {0};
    struct dsdn_roots roots;
    struct progress silent = {0};
    struct conditions conditions = conditions_make(o);
    int rc = session_begin(&session, &h->input, &conditions, NULL, sequence + 1, error);
    if (!rc) rc = session_forward(&session, conditions.jobs, 0, sequence + 1, &silent, error);
    if (!rc) rc = dsdn_engine_root(session.engine, 1, &roots, error);
    if (!rc) memcpy(out, roots.state, 32);
    session_end(&session);
    return rc;
}

/* A file that was given as a pipe is kept in a descriptor (dsdn_typed_keep), which exec would close. */
static void inherit_kept(posix_spawn_file_actions_t *actions, const char *path)
{
    static const char prefix[] = "/proc/self/fd/";
    uint64_t fd;
    if (strncmp(path, prefix, strlen(prefix)) == 0 && text_number(path + strlen(prefix), &fd))
        posix_spawn_file_actions_adddup2(actions, (int)fd, (int)fd);
}

/* What the program prints with --json, up to its end. */
static int ask(const char *engine, char *const arguments[], struct dsdn_text *answer,
               struct dsdn_error *error)
{
    int ends[2], status = 0, failed;
    pid_t child;
    char part[4096];
    posix_spawn_file_actions_t actions;
    if (pipe2(ends, O_CLOEXEC) != 0) return dsdn_fail_errno(error, errno, "cannot create a pipe");
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    for (size_t i = 1; arguments[i]; i++) inherit_kept(&actions, arguments[i]);
    failed = posix_spawnp(&child, engine, &actions, NULL, arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    for (ssize_t n; !failed && ((n = read(ends[0], part, sizeof part)) > 0 || (n < 0 && errno == EINTR));)
        if (n > 0) dsdn_text_put(answer, part, (size_t)n);
    close(ends[0]);
    if (failed) {
        int rc = dsdn_fail_errno(error, failed, "cannot start the engine");
        return dsdn_error_at(error, engine, DSDN_NO_OFFSET), rc;
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFSIGNALED(status))
        return dsdn_fail_at(error, DSDN_E_IO, engine, DSDN_NO_OFFSET, "the engine was killed by signal %d",
                            WTERMSIG(status));
    if (WEXITSTATUS(status))
        return dsdn_fail_at(error, DSDN_E_IO, engine, DSDN_NO_OFFSET, "the engine exited with status %d",
                            WEXITSTATUS(status));
    return dsdn_text_status(answer, error);
}

static int engine_root(struct half *h, uint64_t sequence, uint8_t out[32], struct dsdn_error *error)
{
    enum { FIXED = 6, PASSED = 7 };
    const struct audit_options *o = h->input.options;
    bool celestia = celestia_named(h->name);
    const struct catalogue_module *module = catalogue_module(h->input.catalogue);
    const char *const passed[PASSED][2] = {{"--genesis", o->genesis},
                                           {"--reading-key", o->reading_key},
                                           {"--catalogue", module ? module->path : NULL},
                                           {"--token-file", celestia ? celestia_token_file(o, h->name, false) : NULL},
                                           {"--from", o->from},
                                           {"--trusted-header", celestia ? o->trusted_header : NULL},
                                           {"--trusted-state", celestia ? o->trusted_state : NULL}};
    char to[40];
    const char *words[FIXED + 2 * PASSED + 1] = {h->engine, h->name, "--to", to, "--json", "--quiet"};
    char *arguments[sizeof words / sizeof *words];
    static const char key[] = "\"root\":\"";
    struct dsdn_text answer;
    for (size_t i = 0, cnt = FIXED; i < PASSED; i++) {
        if (!passed[i][1]) continue;
        words[cnt++] = passed[i][0];
        words[cnt++] = passed[i][1];
    }
    memcpy(arguments, words, sizeof words); /* posix_spawnp lacks const, but changes no string */
    snprintf(to, sizeof to, "seq:%llu", (unsigned long long)sequence);
    dsdn_text_init(&answer, ANSWER_MAX, 0);
    int rc = ask(h->engine, arguments, &answer, error);
    const char *root = !rc && answer.len ? strstr(answer.bytes, key) : NULL;
    if (!rc && (!root || !dsdn_hex_decode(root + strlen(key), 32, out))) {
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the engine printed no root after batch %llu",
                       (unsigned long long)sequence);
        dsdn_error_at(error, h->engine, DSDN_NO_OFFSET);
    }
    dsdn_text_free(&answer);
    return rc;
}

static int same(struct bisection *b, uint64_t sequence, bool *equal, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int i = 0; !rc && i < 2; i++) {
        struct half *h = &b->halves[i];
        rc = !b->roots   ? input_batch_hash(&h->input, sequence, b->marks[i], error)
             : h->engine ? engine_root(h, sequence, b->marks[i], error)
                         : own_root(b->options, h, sequence, b->marks[i], error);
    }
    /* Ctrl-C also makes an engine fail. */
    if (options_stopped(b->options))
        rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    *equal = !rc && dsdn_equal32(b->marks[0], b->marks[1]);
    b->steps++;
    return rc;
}

/* Every batch of both, whole: damage is named where it is. */
static int read_whole(struct bisection *b, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int i = 0; !rc && i < 2; i++) {
        struct half *h = &b->halves[i];
        struct dsdn_record record;
        rc = dsdn_source_seek(h->input.source, b->first, error);
        for (uint64_t sequence = b->first; !rc && sequence <= b->last; sequence++) {
            struct dsdn_batch batch;
            uint8_t hash[32];
            rc = dsdn_source_next(h->input.source, &h->buffer, &record, error);
            if (!rc) rc = dsdn_record_check(&record, error);
            if (!rc) rc = dsdn_batch_decode(record.batch, record.len, &batch, error);
            if (rc) break;
            dsdn_body_hash(batch.body, batch.header.body_len, hash);
            if (!dsdn_equal32(hash, batch.header.body_hash))
                rc = dsdn_fail(error, DSDN_E_BODY_HASH, "the body does not match the hash in its header");
            if (rc) dsdn_error_at(error, record.file, record.offset), dsdn_error_in(error, sequence);
            if (!rc && options_stopped(b->options)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
        }
        if (rc) dsdn_error_at(error, h->name, DSDN_NO_OFFSET);
    }
    return rc;
}

/* ---- halving --------------------------------------------------------------------------------- */

static int search(struct bisection *b, struct dsdn_error *error)
{
    bool equal;
    uint8_t marks[2][32];
    int rc = same(b, b->last, &equal, error);
    if (rc || equal) return rc;
    /* Before `low` they are the same, after `high` they are not. */
    uint64_t low = b->first, high = b->last;
    memcpy(marks, b->marks, sizeof marks);
    while (!rc && low < high) {
        uint64_t middle = low + (high - low) / 2;
        rc = same(b, middle, &equal, error);
        if (equal)
            low = middle + 1;
        else {
            high = middle;
            memcpy(marks, b->marks, sizeof marks);
        }
    }
    memcpy(b->marks, marks, sizeof marks);
    b->found = high;
    b->parts = true;
    return rc;
}

/* A difference in the first batch of a trimmed log may have begun before it. */
static int look_before_first(struct bisection *b, struct dsdn_error *error)
{
    struct dsdn_header headers[2];
    for (int i = 0; i < 2; i++) {
        const int rc = input_batch_header(&b->halves[i].input, b->first, &headers[i], (uint8_t[32]){0}, error);
        if (rc) return rc;
    }
    b->earlier = b->roots || !dsdn_equal32(headers[0].prev, headers[1].prev);
    return DSDN_OK;
}

static int half_open(struct half *h, const char *argument, const struct audit_options *o, struct dsdn_error *error)
{
    static const char mark[] = "@engine=";
    const char *at = strstr(argument, mark);
    size_t len = at ? (size_t)(at - argument) : strlen(argument);
    if (len >= sizeof h->name) return dsdn_fail(error, DSDN_E_USAGE, "the source name is too long");
    if (at && !at[strlen(mark)])
        return dsdn_fail(error, DSDN_E_USAGE, "@engine= requires the path of a dsdn-replay program");
    memcpy(h->name, argument, len);
    h->engine = at ? at + strlen(mark) : NULL;
    int rc = input_open_copy(&h->input, h->name, o, error);
    if (!rc && h->input.source->count == UINT64_MAX)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "bisect requires seekable sources, not a stream");
    if (!rc && !h->input.source->count)
        rc = dsdn_fail_at(error, DSDN_E_INCOMPLETE, h->name, DSDN_NO_OFFSET, "the source contains no batches");
    return rc;
}

/* ---- the report ------------------------------------------------------------------------------ */

static void put_verdict(const struct bisection *b, char *out, size_t cap)
{
    unsigned long long found = b->found, last = b->last;
    if (b->earlier)
        snprintf(out, cap,
                 b->roots ? "different: the state roots already differ after batch %llu, the first that both "
                            "sources have"
                          : "different: the logs diverge before batch %llu, the first that both have",
                 found);
    else if (b->parts)
        snprintf(out, cap,
                 b->roots ? "different: batch %llu is the first after which the state roots differ"
                          : "different: the logs diverge at batch %llu",
                 found);
    else if (b->longer)
        snprintf(out, cap, "equal up to batch %llu, where one log ends", last);
    else
        snprintf(out, cap,
                 b->roots ? "equal: the same state root after batch %llu"
                          : "equal: the same batches up to %llu",
                 last);
}

static void report_json(const struct bisection *b, struct dsdn_text *t, const char *verdict)
{
    static const char *const sides[] = {"a", "b"};
    dsdn_text_open(t, '{');
    member_bool(t, "equal", !b->parts && !b->longer);
    dsdn_text_member_string(t, "what", b->parts ? b->roots ? "root" : "batch" : b->longer ? "length" : "nothing");
    member_u64(t, "seq", b->parts ? b->found : b->last + 1, b->parts || b->longer);
    for (int i = 0; i < 2; i++) {
        dsdn_text_member_hex(t, sides[i], b->marks[i], 32);
    }
    dsdn_text_member_u64(t, "comparisons", b->steps);
    dsdn_text_member_string(t, "verdict", verdict);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static int report(const struct bisection *b, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    char verdict[160];
    put_verdict(b, verdict, sizeof verdict);
    dsdn_text_init(t, ANSWER_MAX, 0);
    if (b->options->json)
        report_json(b, t, verdict);
    else {
        for (int i = 0; i < 2; i++)
            dsdn_text_format(t, "%c: %s %s\n", 'a' + i, b->roots ? "state root" : "batch hash", HEX(b->marks[i]));
        dsdn_text_format(t, "comparisons: %u\n", b->steps);
        if (b->parts && !b->roots)
            dsdn_text_format(t, "what differs: dsdn-replay diff %s@seq:%llu %s@seq:%llu\n", b->halves[0].name,
                             (unsigned long long)b->found, b->halves[1].name, (unsigned long long)b->found);
        dsdn_text_format(t, "verdict: %s\n", verdict);
    }
    return print_text(b->options->out, t, error);
}

static int work(struct bisection *b, struct dsdn_error *error)
{
    const struct audit_options *o = b->options;
    struct place to;
    struct half *h = b->halves;
    int rc = options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME, &to, error);
    for (int i = 0; !rc && i < 2; i++) rc = half_open(&h[i], o->arguments.items[i], o, error);
    if (rc) return rc;
    if (!dsdn_equal32(h[0].input.genesis.hash, h[1].input.genesis.hash))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the two sources belong to different networks");
    struct place from;
    if ((rc = options_place("from", o->from, PLACE_CHECKPOINT, &from, error)) || (rc = checkpoint_place(&h[0].input, &from, error))) return rc;
    b->first = from.kind ? from.number : 0;
    uint64_t ends[2];
    for (int i = 0; i < 2; i++) {
        const struct dsdn_source *s = h[i].input.source;
        ends[i] = s->first + s->count - 1;
        if (s->first > b->first) b->first = s->first;
        struct place last = to;
        if ((rc = input_place(&h[i].input, &last, true, error))) return rc;
        if (last.kind == PLACE_SEQUENCE && last.number < ends[i]) ends[i] = last.number;
    }
    b->last = ends[0] < ends[1] ? ends[0] : ends[1];
    b->longer = ends[0] != ends[1];
    b->roots = h[0].engine || h[1].engine;
    if (b->last < b->first)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the two sources have no batch in common");
    rc = search(b, error);
    if (!rc && b->parts && b->first && b->found == b->first) rc = look_before_first(b, error);
    if (!rc && !b->parts && !b->roots) rc = read_whole(b, error);
    if (!rc) rc = report(b, error);
    if (!rc && !b->parts && !b->longer) rc = input_covers(&h[0].input, b->first, b->last + 1, error);
    if (rc || (!b->parts && !b->longer)) return rc;
    const char *where = !b->earlier ? "at" : b->roots ? "at or before" : "before";
    int code = b->roots ? DSDN_E_ROOT : DSDN_E_CHAIN;
    rc = b->parts ? dsdn_fail(error, code, "the sources diverge %s this batch", where)
                  : dsdn_fail(error, code, "one source ends before this batch; until then they agree");
    return dsdn_error_in(error, b->parts ? b->found : b->last + 1), rc;
}

int audit_bisect(const struct audit_options *options, struct dsdn_error *error)
{
    if (catalogue_loaded(1)) return bisect_builds(options, catalogue_loaded(0), catalogue_loaded(1), error);
    struct bisection *b = calloc(1, sizeof *b);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    b->options = options;
    int rc = work(b, error);
    for (int i = 0; i < 2; i++) {
        input_close(&b->halves[i].input);
        dsdn_buffer_free(&b->halves[i].buffer);
    }
    free(b);
    return rc;
}
