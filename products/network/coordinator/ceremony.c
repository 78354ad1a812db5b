#include "products/network/coordinator/ceremony.h"

#include "log/key_file.h"
#include "net/clock.h"
#include "net/lines.h"
#include "net/link/identity.h"
#include "net/loop.h"
#include "products/network/coordinator/committee.h"
#include "sinks/committee/ceremony.h"
#include "sinks/committee/message.h"
#include "sinks/transfer/pin.h"

#include <stdlib.h>

enum {
    ASK_MS = 100,    /* between two questions to a member */
    LATE_MS = 5000,  /* for an answer */
    LAST_MS = 200,   /* for the last answer to go out */
    LEAVE_MS = 10000 /* for the others to hear that all is done, or why not */
};

struct making {
    const struct ceremony_options *o;
    struct roster roster;
    struct dsdn_lines lines;
    struct dsdn_trouble waiting, differing;
    struct loop loop;
    struct identity *identity;
    struct dsdn_carry *carrier;
    struct dsdn_ceremony *ceremony;
    struct committee_lock lock;
    uint8_t keys[DSDN_FROST_MEMBERS_MAX][32];
    uint32_t self;
    struct {
        bool asked;
        uint64_t again_ms; /* when to ask again, or, while asked, to give up */
    } others[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_buffer message;
    bool kept; /* the share is on disk */
};

static int keep(void *self, const struct dsdn_frost_secret_share *share, const uint8_t public_share[32],
                struct dsdn_error *error)
{
    struct making *m = self;
    int rc = dsdn_share_file_write(m->o->share, share, public_share, &m->lock.with, error);
    m->kept = !rc;
    return rc;
}

static int ask_all(struct making *m, uint64_t now, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < m->roster.members.cnt; i++) {
        if (i == m->self || now < m->others[i].again_ms) continue;
        if (m->others[i].asked) dsdn_carry_cancel(m->carrier, i);
        int rc = dsdn_ceremony_ask(m->ceremony, i, &m->message, error);
        if (rc) return rc;
        m->others[i].asked = true;
        m->others[i].again_ms = now + LATE_MS;
        if (pin_ask(m->carrier, m->roster.addresses[i], m->keys[i], NULL, i, (struct dsdn_view){m->message.bytes, m->message.len},
                    (struct dsdn_view){NULL, 0}, NULL))
            m->others[i].again_ms = now + ASK_MS;
    }
    return DSDN_OK;
}

static int hear_all(struct making *m, uint64_t now, struct dsdn_error *error)
{
    struct dsdn_carry_in in;
    int rc = DSDN_OK;
    while (!rc && dsdn_carry_next(m->carrier, &in)) {
        if (in.what == DSDN_CARRY_REQUEST) {
            rc = dsdn_ceremony_hear(m->ceremony, in.bytes, &m->message, error);
            if (!rc && m->message.len)
                dsdn_carry_answer(m->carrier, in.slot, (struct dsdn_view){m->message.bytes, m->message.len});
            else
                dsdn_carry_reply(m->carrier, in.slot, 0);
        } else {
            if (in.what == DSDN_CARRY_ANSWER) dsdn_ceremony_take(m->ceremony, in.bytes);
            m->others[in.tag].asked = false;
            m->others[in.tag].again_ms = now + ASK_MS;
        }
        dsdn_carry_release(m->carrier, &in);
    }
    return rc;
}

static void tell_waiting(struct making *m, const char *for_whom)
{
    struct dsdn_error what = DSDN_ERROR_INIT;
    if (dsdn_ceremony_differs(m->ceremony, &what))
        dsdn_trouble_on(&m->lines, &m->differing, "ceremony", what.message,
                        "agree on --member and --threshold, and restart `ceremony` where they were wrong");
    else
        dsdn_trouble_on(&m->lines, &m->waiting, "ceremony", for_whom,
                        "check that `ceremony` runs there, is reachable, and lists this member");
}

/* Goes round until all is done, or failed, and the others know. */
static int go_round(struct making *m, struct dsdn_error *error)
{
    uint64_t end_ms = 0, begun_ms = clock_ticks();
    int said = DSDN_E_AGAIN;
    while (!m->loop.stopped) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        uint64_t now = clock_ticks();
        int rc = hear_all(m, now, error);
        if (rc) return rc;
        if (said == DSDN_E_AGAIN) {
            said = dsdn_ceremony_step(m->ceremony, &why);
            if (said == DSDN_E_AGAIN && m->o->timeout_ms && now - begun_ms > m->o->timeout_ms)
                return dsdn_fail(error, said, "%s", why.message);
            if (said == DSDN_E_AGAIN)
                tell_waiting(m, why.message);
            else if (error)
                *error = why;
        }
        if (said != DSDN_E_AGAIN) {
            if (!end_ms) end_ms = now + LEAVE_MS;
            if (dsdn_ceremony_told(m->ceremony) && end_ms > now + LAST_MS) end_ms = now + LAST_MS;
            if (now >= end_ms) return said;
        }
        rc = ask_all(m, now, error);
        if (!rc) rc = hear_all(m, now, error); /* it also sends what was asked */
        if (rc) return rc;
        loop_turn(&m->loop, true);
    }
    return said != DSDN_E_AGAIN ? said
                                : dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped before all members had finished");
}

static int open_all(struct making *m, const struct dsdn_sign_key *key, uint8_t (*keys)[32],
                    struct dsdn_error *error)
{
    struct dsdn_members *members = &m->roster.members;
    for (uint32_t i = 0; i < members->cnt; i++) memcpy(keys[i], members->list[i].key, 32);
    const uint16_t usual = (uint16_t)(2 * members->cnt / 3 + 1);
    if (!members->threshold) members->threshold = usual;
    if (members->threshold != usual &&
        (members->cnt != 3 || members->threshold != 2)) /* no genesis takes it */
        return dsdn_fail(error, DSDN_E_USAGE, "--threshold must be %u for %u members%s", usual, members->cnt,
                         members->cnt == 3 ? ", or 2" : "");
    struct dsdn_ceremony_options options = {.key = key,
                                            .members = (const uint8_t(*)[32])keys,
                                            .cnt = members->cnt,
                                            .threshold = members->threshold,
                                            .keep = keep,
                                            .self = m};
    int rc = dsdn_ceremony_new(&options, &m->ceremony, error);
    while (!rc && !dsdn_equal32(keys[m->self], key->public_key)) m->self++;
    struct dsdn_carry_options carrier = {
        .message_max = DSDN_MEMBER_MESSAGE_MAX, .requests = COMMITTEE_REQUESTS, .refusals = true};
    if (!rc) rc = identity_new(key, IDENTITY_NO_EXPIRY, &m->identity, error);
    carrier.identity = m->identity;
    if (!rc) rc = dsdn_carry_new(&carrier, &m->carrier, error);
    if (!rc) rc = loop_watch(&m->loop, dsdn_carry_fd(m->carrier), error);
    const char *listen = m->o->seat ? m->o->seat : m->roster.addresses[m->self];
    return rc ? rc : dsdn_carry_listen(m->carrier, listen, NULL, error);
}

static int generate(struct making *m, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    const struct ceremony_options *o = m->o;
    int rc = loop_open(&m->loop, error);
    if (rc) return rc;
    loop_catch(&m->loop);
    rc = open_all(m, key, m->keys, error);
    if (!rc) rc = go_round(m, error);
    if (!rc) dsdn_ceremony_result(m->ceremony, &m->roster.members, m->roster.transcript);
    if (!rc) rc = roster_write(o->output, &m->roster, error);
    if (rc && m->kept) /* the others may have learned that the share is saved, and have finished */
        dsdn_line(&m->lines, DSDN_WARN, "ceremony",
                  "if another member has %s, the ceremony succeeded: copy that file. Otherwise remove %s, and have all "
                  "members start again",
                  o->output, o->share);
    loop_watch_end(&m->loop);
    dsdn_carry_free(m->carrier);
    identity_free(m->identity);
    dsdn_ceremony_free(m->ceremony);
    dsdn_buffer_free(&m->message);
    loop_close(&m->loop);
    return rc;
}

int ceremony_run(const struct ceremony_options *o, struct roster *roster, uint32_t *share_index, struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    struct making *m = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    m->o = o;
    m->waiting.passing_ms = 3000;
    m->roster = *roster;
    m->roster.members.threshold = o->threshold;
    dsdn_lines_init(&m->lines, false, o->quiet ? DSDN_ERROR_LINE : DSDN_INFO);
    int rc = dsdn_key_file_load(o->key, &key, error);
    if (!rc) rc = committee_lock(o->passphrase, &key, &m->lock, error);
    if (!rc) rc = generate(m, &key, error);
    *roster = m->roster;
    *share_index = m->self + 1;
    committee_unlock(&m->lock);
    dsdn_sign_wipe(&key);
    free(m);
    return rc;
}
