/* more.c: --follow: a source that grows. */
#include "products/audit/heights/kept.h"
#include "products/audit/derive/session.h"

/* A session that stood at the end of its source goes on when there is more. */
static int replay_once(struct session *s, const struct dsdn_replay_options *replay, struct dsdn_error *error)
{
    struct dsdn_replay_result result;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = s->exhausted ? dsdn_source_seek(s->input->source, session_next(s), &why) : DSDN_OK;
    if ((rc == DSDN_E_ROLLED_BACK || rc == DSDN_E_CHAIN) && s->input->options->follow) return *error = why, rc;
    s->exhausted = rc != DSDN_OK;
    if (s->exhausted || session_next(s) >= replay->end) return DSDN_OK;
    return dsdn_replay(s->engine, s->input->source, replay, &result, error);
}

/* Reads a log that was cut from a new source.  True if it still has the session's last batch, as when a follower is opened again
 * and repeats a fork that is not settled yet. */
static bool rejoin(struct session *s)
{
    struct input *in = s->input;
    struct dsdn_source *source;
    uint8_t hash[32];
    if (!session_next(s) || dsdn_store_source(in->store, &source, NULL)) return false;
    dsdn_source_close(in->source);
    in->source = source;
    s->exhausted = true; /* so that it seeks */
    return !input_batch_hash(in, session_next(s) - 1, hash, NULL) && dsdn_equal32(hash, dsdn_head(dsdn_engine_state(s->engine))->batch_hash);
}

static int keep_replaying(struct session *s, const struct dsdn_replay_options *replay, const struct audit_options *options,
                          int (*idle)(void *self, struct dsdn_error *error), struct dsdn_error *error)
{
    struct input *in = s->input;
    struct dsdn_replay_options pass = *replay;
    for (bool first = true;;) {
        /* A look that failed may have stored batches that in->da does not cover. */
        int rc = in->unanswered ? DSDN_OK : replay_once(s, &pass, error);
        bool past = session_next(s) >= replay->end;
        if (!rc && !past && replay->end_time_ms) {
            past = input_closure(in, &in->plan.to, session_next(s)) != CLOSURE_NONE;
            s->exhausted = true; /* so that it seeks */
        }
        /* A signal is the normal end, but not for an audit that has yet to catch up. */
        if (rc == DSDN_E_INTERRUPTED && !(first && options->verify)) return DSDN_OK;
        /* Nothing is wrong with a log whose unsettled end gave way to another. */
        if (rc == DSDN_E_ROLLED_BACK) {
            in->rolled_back = !rejoin(s);
            if (!in->rolled_back) continue;
            return dsdn_fail(error, DSDN_E_ROLLED_BACK, "the latest batches were rolled back; run the command again");
        }
        in->rolled_back = !rc && !first && !past && !in->unanswered && in->da && session_next(s) < in->da->next;
        if (in->rolled_back) return dsdn_fail(error, DSDN_E_AGAIN, "the log in --state was replaced; run the command again");
        first = false;
        if (!rc) rc = idle(replay->self, error);
        if (!rc && !past) rc = input_lacks_key(in, error);
        if (rc || options_stopped(options) || past) return rc;
        if ((rc = input_more(in, options, error))) return rc;
        if (in->da && options->verify) pass.interrupted = NULL; /* the report names the height of the last look */
    }
}

int session_replay(struct session *s, const struct dsdn_replay_options *replay, const struct audit_options *options,
                   int (*idle)(void *self, struct dsdn_error *error), struct dsdn_error *error)
{
    struct kept_follower kept = {.follow = NULL};
    if (!options->follow) return replay_once(s, replay, error);
    s->input->kept = &kept;
    int rc = keep_replaying(s, replay, options, idle, error);
    s->input->kept = NULL;
    kept_close(&kept);
    return rc;
}
