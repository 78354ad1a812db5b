/* more.c: --follow: a source that grows. */
#include "audit/celestia.h"
#include "audit/session.h"
#include "net/clock.h"

#include <stdlib.h>

#define LOG_MS     200u  /* between looks at a log directory */
#define PRIMARY_MS 1000u /* and at a primary */

/* A signal ends the wait. */
static void pause_ms(const struct audit_options *options, unsigned ms)
{
    if (!options_stopped(options)) clock_sleep(ms);
}

int input_grows(const struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    if (in->derived || (in->kind == INPUT_LOG && in->temporary) || (in->kind != INPUT_LOG && in->kind != INPUT_DA))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--follow requires a log directory or celestia:URL; this source does not grow");
    if (in->kind == INPUT_DA && !options->state)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--follow with a Celestia source requires --state DIR to store the log");
    return DSDN_OK;
}

/* The directory of --state is read here, and written by another look at the primary. */
static int read_on(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct input again;
    struct audit_options *quietly = malloc(sizeof *quietly);
    if (!quietly) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *quietly = *options;
    quietly->quiet = true;
    int rc = in->without_root ? input_open(&again, in->name, quietly, error) : input_open_watched(&again, in->name, quietly, NULL, error);
    free(quietly);
    if (rc) return rc;
    *in->da = *again.da;
    for (size_t i = 0; !rc && i < again.conduct.cnt; i++) rc = conduct_add(&in->conduct, &again.conduct.list[i], NULL, error);
    input_close(&again);
    return rc;
}

int input_more(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    bool told = false;
    pause_ms(options, in->kind == INPUT_DA ? PRIMARY_MS : LOG_MS);
    while (in->kind == INPUT_DA && !options_stopped(options)) {
        struct dsdn_error found = DSDN_ERROR_INIT;
        int rc = read_on(in, options, &found);
        if (rc == DSDN_E_INTERRUPTED) break;
        /* A node that is away for a while ends nothing. */
        if (rc && rc != DSDN_E_AGAIN) return *error = found, rc;
        if (!rc && told) fprintf(options->err, "dsdn-replay: the Celestia node is responding again\n");
        if (!rc) break;
        if (!told && options->problem) options->problem(options->self, &found);
        told = true;
        pause_ms(options, PRIMARY_MS);
    }
    return DSDN_OK;
}

/* A session that stood at the end of its source goes on when there is more. */
static int replay_once(struct session *s, const struct dsdn_replay_options *replay, struct dsdn_error *error)
{
    struct dsdn_replay_result result;
    if (s->exhausted && dsdn_source_seek(s->input->source, session_next(s), NULL) == DSDN_OK)
        s->exhausted = false;
    if (s->exhausted || session_next(s) >= replay->end) return DSDN_OK;
    return dsdn_replay(s->engine, s->input->source, replay, &result, error);
}

/* Sets *past if the source has a next batch whose time is after end_ms. */
static int look_ahead(struct session *s, uint64_t end_ms, bool *past, struct dsdn_error *error)
{
    struct dsdn_source *source = s->input->source;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_header header;
    int rc = dsdn_source_seek(source, session_next(s), error);
    if (!rc) rc = dsdn_source_next(source, &buffer, &record, error);
    if (!rc) rc = dsdn_header_decode(record.batch, record.len, &header, error);
    dsdn_buffer_free(&buffer);
    if (rc) return rc == DSDN_E_AGAIN || rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    *past = header.time_ms > end_ms;
    return dsdn_source_seek(source, session_next(s), error);
}

int session_replay(struct session *s, const struct dsdn_replay_options *replay, const struct audit_options *options,
                   int (*idle)(void *self, struct dsdn_error *error), struct dsdn_error *error)
{
    for (;;) {
        int rc = replay_once(s, replay, error);
        if (!options->follow) return rc;
        bool past = session_next(s) >= replay->end;
        if (!rc && !past && replay->end_time_ms) rc = look_ahead(s, replay->end_time_ms, &past, error);
        if (rc == DSDN_E_INTERRUPTED) return DSDN_OK; /* that is how it ends */
        /* Nothing is wrong with a log whose unsettled end gave way to another. */
        if (rc == DSDN_E_CHAIN && strstr(error->message, "rolled back"))
            return dsdn_fail(error, DSDN_E_AGAIN, "the latest batches were rolled back; run the command again");
        if (!rc) rc = idle(replay->self, error);
        if (rc || options_stopped(options) || past) return rc;
        rc = input_more(s->input, options, error);
        if (rc || options_stopped(options)) return rc;
    }
}
