#include "products/network/coordinator/handoff.h"

#include "log/key_file.h"
#include "roles/amount.h"
#include "roles/committee/committee.h"
#include "products/network/coordinator/coordinator.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    LOOK_MS = 500,
    RETRY_MS = 30000,
    LEAD_MS = 3000, /* the start of a hand-off must not be before the batch that announces it */
    METHOD_DECISION = 1,
};

/* ---- files ---- */

void handoff_path(const char *data, const char *name, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%s", data, name);
}

void handoff_key_path(const char *data, const uint8_t key[32], char path[PATH_MAX])
{
    char hex[65];
    dsdn_hex_encode(key, 32, hex);
    (void)snprintf(path, PATH_MAX, "%s/sequencer-%s.key", data, hex);
}

bool handoff_requested(const char *data, uint8_t key[32])
{
    char path[PATH_MAX];
    uint8_t *text = NULL;
    size_t len = 0;
    handoff_path(data, HANDOFF_REQUEST, path);
    if (access(path, F_OK) != 0) return false;
    bool found = !dsdn_io_read_file(&dsdn_io_system, path, 64, &text, &len, NULL) && len == 64 &&
                 dsdn_hex_decode((const char *)text, 32, key);
    free(text);
    return found;
}

static int load_key(const struct coordinator *c, const uint8_t public_key[32], struct dsdn_sign_key *key,
                    struct dsdn_error *error)
{
    char path[PATH_MAX];
    handoff_key_path(c->seq.options->host.data, public_key, path);
    int rc = dsdn_key_file_load(path, key, error);
    if (rc || dsdn_equal32(key->public_key, public_key)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "%.300s holds another key than its name says", path);
}

static bool holds(const struct coordinator *c, const uint8_t public_key[32])
{
    struct dsdn_sign_key key;
    if (dsdn_zero32(public_key)) return false;
    if (dsdn_equal32(public_key, c->seq.key.public_key) || dsdn_equal32(public_key, c->handoff.configured))
        return true;
    bool loaded = !load_key(c, public_key, &key, NULL);
    dsdn_sign_wipe(&key);
    return loaded;
}

int handoff_open(struct coordinator *c, struct dsdn_error *error)
{
    struct handoff *h = &c->handoff;
    char hex[65];
    memcpy(h->configured, c->seq.key.public_key, 32);
    if (dsdn_zero32(h->chosen) || dsdn_equal32(h->chosen, h->configured)) return DSDN_OK;
    dsdn_hex_encode(h->chosen, 32, hex);
    dsdn_line(c->seq.lines, DSDN_WARN, "coordinator",
              "signing with the rotated key %s. To do: give its file as --key from the next start on", hex);
    return load_key(c, h->chosen, &c->seq.key, error);
}

/* ---- events ---- */

/* The committee of an epoch, if it consists of this key. */
static const struct dsdn_sys_row_committee *seat_of(const struct dsdn_state *s, uint64_t epoch,
                                                    const uint8_t key[32])
{
    uint32_t row = dsdn_committee_find(s, epoch);
    if (row == DSDN_NO_ROW) return NULL;
    return dsdn_equal32(dsdn_sys_committee_at(s, row)->group_public, key) ? dsdn_sys_committee_at(s, row) : NULL;
}

/* The next batch is no older than this. */
static uint64_t earliest_time(const struct coordinator *c, const struct dsdn_sys_row_head *head)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(c->seq.follow, &log);
    return MAX(log.newest.time_ms, head->time_ms);
}

static uint16_t say_formed(struct handoff *h, const struct dsdn_sys_row_head *head)
{
    static const uint8_t no_seed[32];
    memcpy(h->seat, h->successor, 32); /* no validator backs it */
    memcpy(h->seat + 64, h->successor, 32);
    dsdn_store16(h->seat + 96, 1);
    h->event.formed = (struct dsdn_ev_committee_formed){.epoch = head->authority_epoch + 1,
                                                        .members = {h->seat, 1, sizeof h->seat},
                                                        .threshold = 1,
                                                        .group_public = h->successor,
                                                        .epoch_start = head->time_ms,
                                                        .duration_s = UINT32_MAX,
                                                        .method = METHOD_DECISION,
                                                        .seed = no_seed};
    return dsdn_EVENT_committee_formed;
}

static uint16_t say_started(struct coordinator *c, const struct dsdn_state *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    uint64_t now = clock_time(), earliest = earliest_time(c, head), start = MAX(now, earliest) + LEAD_MS;
    c->handoff.event.started =
        (struct dsdn_ev_committee_handoff_started){.from_epoch = head->authority_epoch,
                                                   .to_epoch = head->authority_epoch + 1,
                                                   .start = start,
                                                   .end = start + dsdn_whole(DSDN_SETTING(s, handoff_ms))};
    return dsdn_EVENT_committee_handoff_started;
}

/* An earlier hand-off must lapse before the next one is formed. */
static bool is_blocked(const struct dsdn_state *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    const struct dsdn_sys_row_committee *next = seat_of(s, head->next_epoch, head->next_authority);
    return DSDN_SETTING(s, rotation) || (next && next->handoff_end > head->time_ms);
}

bool handoff_say(struct coordinator *c, const struct dsdn_state *s, uint16_t *event, const void **fields)
{
    struct handoff *h = &c->handoff;
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (c->committee || !dsdn_equal32(head->authority, c->seq.key.public_key)) return false;
    const struct dsdn_sys_row_committee *own = seat_of(s, head->authority_epoch, head->authority);
    *fields = &h->event;
    if (own && own->method == METHOD_DECISION && !own->completed) {
        h->event.completed = (struct dsdn_ev_committee_handoff_completed){.to_epoch = head->authority_epoch};
        *event = dsdn_EVENT_committee_handoff_completed;
        return true;
    }
    bool named = dsdn_equal32(h->successor, head->authority) || dsdn_equal32(h->successor, head->next_authority);
    if (dsdn_zero32(h->successor) || named || is_blocked(s)) return false;
    *event = seat_of(s, head->authority_epoch + 1, h->successor) ? say_started(c, s) : say_formed(h, head);
    return true;
}

/* ---- turns ---- */

static const uint8_t *due_key(const struct coordinator *c, const struct dsdn_sys_row_head *head)
{
    bool started = earliest_time(c, head) >= head->next_from;
    if (started && holds(c, head->next_authority)) return head->next_authority;
    return holds(c, head->authority) ? head->authority : c->seq.key.public_key;
}

static enum handoff_answer judge(const struct coordinator *c, const struct dsdn_state *s, const uint8_t key[32])
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (c->committee) return HANDOFF_MEMBER;
    if (!holds(c, key)) return HANDOFF_KEY_UNUSABLE;
    if (dsdn_equal32(head->authority, key)) {
        if (dsdn_equal32(key, c->handoff.configured)) return HANDOFF_UNCHANGED;
        return dsdn_sys_founder_find(s, c->handoff.configured) == DSDN_NO_ROW ? HANDOFF_DONE : HANDOFF_DONE_BY_FOUNDER;
    }
    if (dsdn_equal32(head->next_authority, key)) return HANDOFF_PENDING;
    if (!holds(c, head->authority)) return HANDOFF_NOT_SEQUENCER;
    return DSDN_SETTING(s, rotation) ? HANDOFF_ROTATION : HANDOFF_PENDING;
}

static int answer(const char *data, uint8_t verdict, struct dsdn_error *error)
{
    char path[PATH_MAX];
    handoff_path(data, HANDOFF_ANSWER, path);
    int rc = dsdn_io_write_file(&dsdn_io_system, path, &verdict, 1, error);
    handoff_path(data, HANDOFF_REQUEST, path);
    if (!rc && unlink(path) != 0 && errno != ENOENT) rc = dsdn_fail_errno(error, errno, "removing %.300s", path);
    return rc ? rc : dsdn_io_sync_parent(&dsdn_io_system, path, error);
}

void handoff_turn(struct coordinator *c)
{
    struct handoff *h = &c->handoff;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t requested[32];
    if (!c->seq.host.has_state || clock_ticks() < h->next_look_ms) return;
    h->next_look_ms = clock_ticks() + LOOK_MS;
    const struct dsdn_state *s = host_state(&c->seq.host);
    const uint8_t *due = c->committee ? c->seq.key.public_key : due_key(c, dsdn_head(s));
    if (!dsdn_equal32(due, c->seq.key.public_key)) {
        memcpy(h->chosen, due, 32);
        c->seq.host.reopen = true;
        return;
    }
    memset(h->successor, 0, 32);
    if (!handoff_requested(c->seq.options->host.data, requested)) return;
    enum handoff_answer verdict = judge(c, s, requested);
    if (verdict == HANDOFF_PENDING) {
        memcpy(h->successor, requested, 32);
    } else if (answer(c->seq.options->host.data, (uint8_t)verdict, &why)) {
        dsdn_line(c->seq.lines, DSDN_WARN, "coordinator", "cannot answer rotate-key: %s", why.message);
        h->next_look_ms += RETRY_MS;
    }
}
