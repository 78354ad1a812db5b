/* audit.c: when a validator writes and mirrors its audit log (sinks/audit/). */
#include "products/network/validator/private.h"

#include "net/backoff.h"
#include "statemachine/clock.h"

#include <stdio.h>

enum { PAUSE_LEAST_MS = 1000, PAUSE_MOST_MS = 60000 };

bool validator_read_audit(void *options, const char *text)
{
    static const char *const names[] = {[VALIDATOR_AUDIT_AUTO] = "auto", "off", "file", "mirror"};
    for (enum validator_audit mode = VALIDATOR_AUDIT_AUTO; mode <= VALIDATOR_AUDIT_MIRROR; mode++) {
        if (strcmp(text, names[mode]) != 0) continue;
        ((struct validator_options *)options)->audit = mode;
        return true;
    }
    return false;
}

static enum validator_audit mode_of(const struct validator *p)
{
    const struct dsdn_state *s = host_state(p->host);
    if (p->options->audit != VALIDATOR_AUDIT_AUTO) return p->options->audit;
    return DSDN_SETTING(s, duty_ms) ? VALIDATOR_AUDIT_MIRROR : VALIDATOR_AUDIT_OFF;
}

static void warn(void *self, const char *message)
{
    struct validator *p = self;
    dsdn_line(&p->host->lines, DSDN_WARN, "audit", "%s", message);
}

static int step(struct validator *p, struct dsdn_error *error)
{
    struct dsdn_follow *follow = p->host->follower.follow;
    struct dsdn_follow_status log;
    if (!p->audit.writer) {
        char path[4096], dir[4096];
        snprintf(path, sizeof path, "%.4000s/audit.jsonl", p->options->host.data);
        snprintf(dir, sizeof dir, "%.4000s/log", p->options->host.data);
        p->audit.writer = dsdn_audit_writer_new(&(struct dsdn_audit_writer_options){
            .io = &dsdn_io_system, .path = path, .log = dir, .hash_seed = dsdn_engine_seed(dsdn_follow_engine(follow)), .warn = warn, .self = p});
    }
    if (!p->audit.writer) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an audit log");
    dsdn_follow_status(follow, &log);
    return dsdn_audit_writer_step(p->audit.writer, dsdn_follow_store(follow), log.settled, error);
}

/* Records can be derived later, so no failure here stops the validator. */
void validator_write_audit(struct validator *p, uint64_t now_ms)
{
    struct validator_audit_log *a = &p->audit;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char text[1024];
    if (mode_of(p) == VALIDATOR_AUDIT_OFF) {
        dsdn_audit_writer_free(a->writer);
        a->writer = NULL;
    } else if (now_ms < a->retry_ms) {
        return;
    } else if (step(p, &why)) {
        a->pause_ms = backoff_next(a->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
        a->retry_ms = now_ms + a->pause_ms;
        int len = snprintf(text, sizeof text, "the audit log cannot be written: ");
        dsdn_error_format(&why, text + len, sizeof text - (size_t)len);
        dsdn_trouble_on(&p->host->lines, &a->trouble, "audit", text, "fix the cause; the audit log then catches up by itself");
        return;
    }
    if (a->writer && !dsdn_audit_writer_progress(a->writer)->current) return;
    a->pause_ms = 0;
    dsdn_trouble_off(&p->host->lines, &a->trouble, "audit");
}

void validator_mirror_audit(struct validator *p, const struct dsdn_state *s)
{
    if (!p->audit.writer || mode_of(p) != VALIDATOR_AUDIT_MIRROR) return;
    p->audit.mirror.is_devnet = p->host->follower.genesis.event.chain_profile == DSDN_PROFILE_DEVNET;
    dsdn_audit_mirror_offer(&p->audit.mirror, p->outbox, s, p->key.public_key, dsdn_audit_writer_progress(p->audit.writer));
}

uint64_t validator_audit_needs(const void *self)
{
    const struct validator *p = self;
    if (p->audit.writer) return dsdn_audit_writer_progress(p->audit.writer)->needed;
    return mode_of(p) == VALIDATOR_AUDIT_OFF ? UINT64_MAX : 0;
}

uint32_t validator_audit_figures(const struct validator *p, struct figure *out)
{
    static const struct dsdn_audit_progress none;
    const struct dsdn_audit_progress *file = p->audit.writer ? dsdn_audit_writer_progress(p->audit.writer) : &none;
    const struct figure all[] = {
        {"audit", "next", "the audit log has the records of the batches below this number", false, file->next},
        {"audit", "records", "records in the audit log", false, file->last.tip.records},
        {"audit", "failing", "1 while the audit log cannot be written", false, p->audit.trouble.on},
        {"audit", "mirrored", "records covered by the latest entry that was posted since the start", false, p->audit.mirror.mirrored}};
    memcpy(out, all, sizeof all);
    return sizeof all / sizeof *all;
}
