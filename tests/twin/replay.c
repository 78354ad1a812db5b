/* replay.c: replays a real log in the engine and in the twin.  After every batch they must agree that it is
 * valid, on each outcome, and on every row.
 *
 *     twin-replay ARCHIVE|LOG_DIRECTORY [SECONDS]
 *
 * The twin reads the whole state for each event.  With SECONDS it stops after so much CPU time, and says how
 * far it came.  Bundles' signatures and Celestia's proofs are left to `dsdn-replay --verify`. */
#include "log/archive.h"
#include "log/cpu.h"
#include "log/genesis.h"
#include "log/store.h"
#include "roles/dsdn.h"
#include "roles/tables.h"
#include "roles/wasm/judge.h"
#include "statemachine/replay.h"
#include "tests/twin/compare.h"
#include "views/catalogues.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

enum { EXIT_AGREED, EXIT_DIFFERENT, EXIT_NOT_COMPARED };

/* ---- the result so far ----
 *
 * One batch can take minutes, so a signal ends the time.  Its handler prints a line that is complete. */

static char results[2][200];
static const char *_Atomic result; /* NULL until they have agreed on a batch */

static void note_agreement(const struct dsdn_sys_row_head *head, uint64_t batches)
{
    char *line = results[head->sequence % 2];
    snprintf(line, sizeof *results,
             "the twin agrees on %" PRIu64 " of %" PRIu64 " batches, with %" PRIu64
             " events, up to protocol %u\n",
             head->sequence, batches > head->sequence ? batches : head->sequence, head->event_count,
             (unsigned)(head->version >> 32));
    result = line;
}

static int conclude(void)
{
    const char *line = result ? result : "not compared: no batch was replayed\n";
    return write(STDOUT_FILENO, line, strlen(line)) > 0 && result ? EXIT_AGREED : EXIT_NOT_COMPARED;
}

static void time_is_up(int number)
{
    (void)number;
    _exit(conclude());
}

static bool limit_time(const char *text)
{
    char *end;
    const double seconds = strtod(text, &end);
    if (*end || !(seconds >= 0.001 && seconds <= 1e9)) return false;
    const int64_t us = (int64_t)(seconds * 1e6);
    const struct itimerval limit = {.it_value = {us / 1000000, us % 1000000}};
    return signal(SIGPROF, time_is_up) != SIG_ERR && setitimer(ITIMER_PROF, &limit, NULL) == 0;
}

/* ---- comparing ---- */

struct replay {
    struct dsdn_source *source;
    struct dsdn_engine *engine;
    struct comparison both;
};

static bool judge_step(bool large_modules, const uint8_t before[32], const uint8_t *witness, size_t len,
                       uint8_t after[32])
{
    return (large_modules ? dsdn_wasm_judge : dsdn_wasm_judge_small)(before, witness, len, after);
}

/* The twin has fixed arrays for these rows, and lacks the rules' limits on long walks through them. */
static int check_size(const struct dsdn_state *s, struct dsdn_error *error)
{
    enum { ROWS_MOST = 256 };
    static const uint32_t tables[] = {dsdn_TABLE_node, dsdn_sys_TABLE_validator, dsdn_TABLE_quote};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        if (s->tables[tables[i]].row_end > ROWS_MOST)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the twin takes at most %d rows of the table %s",
                             ROWS_MOST, s->tables[tables[i]].desc->name);
    return DSDN_OK;
}

/* A source may have several certificates for a failover, of which one must be good, or may lack them. */
static bool twin_accepts(struct comparison *both, const struct dsdn_batch *batch, struct dsdn_view rest)
{
    struct dsdn_certificate certificate;
    if (dsdn_zero32(batch->header.publisher) ? !rest.len : twin_valid(both->twin, batch, NULL)) return true;
    while (rest.len && !dsdn_certificate_decode(rest.bytes, rest.len, &certificate, NULL)) {
        if (twin_valid(both->twin, batch, &certificate)) return true;
        rest = (struct dsdn_view){rest.bytes + certificate.len, rest.len - certificate.len};
    }
    snprintf(both->difference, sizeof both->difference, "only the engine calls it valid");
    return false;
}

static int compare_batch(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *p,
                         const struct dsdn_record *record, struct dsdn_error *error)
{
    struct replay *r = self;
    struct comparison *both = &r->both;
    const int rc = check_size(dsdn_engine_state(engine), error);
    if (rc) return rc;
    verdict *verdicts = calloc(p->op_cnt + 1, sizeof *verdicts);
    if (!verdicts) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    const bool agree =
        twin_accepts(both, &p->batch, record->certificate) &&
        same_outcomes(both, p, verdicts, twin_apply(both->twin, &p->batch, verdicts, p->op_cnt)) &&
        same_rows(both);
    free(verdicts);
    if (!agree) return dsdn_fail(error, DSDN_E_ROOT, "batch %" PRIu64, record->sequence);
    note_agreement(dsdn_head(dsdn_engine_state(engine)), r->source->count);
    return DSDN_OK;
}

static int check_rules(struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    int rc = dsdn_genesis_decode(&genesis, bytes.bytes, bytes.len, error);
    if (rc) return rc;
    if (catalogue_check(&genesis, NULL) || catalogue_of_genesis(&genesis) != &dsdn_catalogue)
        rc = dsdn_fail(error, DSDN_E_CATALOGUE, "the twin has only the rules of a DSDN network");
    dsdn_genesis_free(&genesis);
    return rc;
}

static int open_log(struct replay *r, const char *path, struct dsdn_error *error)
{
    struct stat status;
    int rc = stat(path, &status) == 0 && S_ISDIR(status.st_mode)
                 ? dsdn_log_source_open(path, NULL, &r->source, error)
                 : dsdn_archive_open(&dsdn_io_system, path, 0, &r->source, error);
    if (rc) return rc;
    const struct dsdn_view genesis = r->source->genesis;
    if (r->source->first || !genesis.len)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log lacks its beginning");
    rc = check_rules(genesis, error);
    if (!rc) rc = dsdn_engine_new(&dsdn_catalogue, NULL, &r->engine, error);
    if (!rc) rc = dsdn_engine_genesis(r->engine, genesis.bytes, genesis.len, error);
    if (rc) return rc;
    r->both = (struct comparison){.engine = r->engine, .twin = twin_new(genesis.bytes, genesis.len)};
    twin_borrow_judge(r->both.twin, judge_step);
    return same_rows(&r->both) ? DSDN_OK : dsdn_fail(error, DSDN_E_ROOT, "the genesis");
}

int main(int argc, char **argv)
{
    struct replay r = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_replay_result unused;
    const struct dsdn_replay_options options = {
        .skip = DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES, .applied = compare_batch, .self = &r};
    int rc = dsdn_cpu_start(argv, &error);
    if (argc < 2 || argc > 3 || argv[1][0] == '-' || (argc == 3 && !limit_time(argv[2]))) {
        fputs("usage: twin-replay ARCHIVE|LOG_DIRECTORY [SECONDS]\n", stderr);
        return EXIT_NOT_COMPARED;
    }
    if (!rc) rc = open_log(&r, argv[1], &error);
    if (!rc) rc = dsdn_replay(r.engine, r.source, &options, &unused, &error);
    signal(SIGPROF, SIG_IGN);
    twin_free(r.both.twin);
    dsdn_engine_free(r.engine);
    dsdn_source_close(r.source);
    if (*r.both.difference) {
        printf("the twin differs at %s: %s\n", error.message, r.both.difference);
        return EXIT_DIFFERENT;
    }
    if (!rc) return conclude();
    if (result) fputs(result, stdout);
    printf("not compared%s: %s: %s\n", result ? " further" : "", dsdn_error_name(rc), error.message);
    return EXIT_NOT_COMPARED;
}
