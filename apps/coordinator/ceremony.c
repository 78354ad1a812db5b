/* ceremony.c: `ceremony`: the members of a committee make their group key, each on its own machine; and
 * `faults`. */
#include "services/coordinator/committee.h"
#include "apps/coordinator/network.h"
#include "services/coordinator/roster.h"

#include "views/output.h"
#include "net/clock.h"
#include "net/loop.h"
#include "log/genesis.h"
#include "log/key_file.h"
#include "net/lines.h"
#include "roles/dsdn.h"
#include "sinks/committee/accuse.h"
#include "sinks/committee/ceremony.h"
#include "sinks/committee/message.h"
#include "net/rpc/carrier.h"
#include "statemachine/engine.h"

#include <stdlib.h>
#include <unistd.h>

enum {
    ASK_MS = 100,    /* between two questions to a member */
    LATE_MS = 5000,  /* for an answer */
    LAST_MS = 200,   /* for the last answer to go out */
    LEAVE_MS = 10000 /* for the others to hear that all is done, or why not */
};

struct making {
    const struct options *o;
    struct roster roster;
    struct dsdn_lines lines;
    struct dsdn_trouble waiting, differing;
    struct loop loop;
    struct dsdn_carry *carrier;
    struct dsdn_ceremony *ceremony;
    struct committee_lock lock;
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
        if (dsdn_carry_ask(m->carrier, m->roster.addresses[i], i,
                           (struct dsdn_view){m->message.bytes, m->message.len}, (struct dsdn_view){NULL, 0},
                           NULL))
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
    uint64_t end_ms = 0;
    int said = DSDN_E_AGAIN;
    while (!m->loop.stopped) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        uint64_t now = clock_ticks();
        int rc = hear_all(m, now, error);
        if (rc) return rc;
        if (said == DSDN_E_AGAIN) {
            said = dsdn_ceremony_step(m->ceremony, &why);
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
        uv_run(&m->loop.uv, UV_RUN_ONCE);
    }
    return said != DSDN_E_AGAIN ? said
                                : dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped before everybody was ready");
}

static int finish(struct making *m, struct dsdn_error *error)
{
    char key[65];
    dsdn_ceremony_result(m->ceremony, &m->roster.members, m->roster.transcript);
    int rc = roster_write(m->o->output, &m->roster, error);
    if (rc) return rc;
    dsdn_hex_encode(m->roster.members.group_key, 32, key);
    printf("{\"group_public\":\"%s\",\"threshold\":%u,\"members\":%u,\"share_index\":%u}\n", key,
           m->roster.members.threshold, m->roster.members.cnt, m->self + 1);
    return DSDN_OK;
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
        return dsdn_fail(error, DSDN_E_USAGE, "--threshold is %u for %u members%s", usual, members->cnt,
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
    if (!rc) rc = dsdn_carry_new(&carrier, &m->carrier, error);
    if (!rc) rc = loop_watch(&m->loop, dsdn_carry_fd(m->carrier), error);
    const char *listen = m->o->seat ? m->o->seat : m->roster.addresses[m->self];
    return rc ? rc : dsdn_carry_listen(m->carrier, listen, NULL, error);
}

int command_ceremony(const struct options *o, struct dsdn_error *error)
{
    static struct making m;
    static uint8_t keys[DSDN_FROST_MEMBERS_MAX][32];
    struct dsdn_sign_key key;
    m.o = o;
    m.waiting.passing_ms = 3000;
    m.roster = *o->members;
    m.roster.members.threshold = (uint16_t)o->threshold;
    dsdn_lines_init(&m.lines, false, o->quiet ? DSDN_ERROR_LINE : DSDN_INFO);
    if (access(o->share, F_OK) == 0 || access(o->output, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_EXISTS, "%s is there: it belongs to another ceremony",
                         access(o->share, F_OK) == 0 ? o->share : o->output);
    if (strcmp(o->share, o->output) == 0) return dsdn_fail(error, DSDN_E_USAGE, "--share and --output name the same file");
    int rc = output_check_writable("--share", o->share, error);
    if (!rc) rc = output_check_writable("--output", o->output, error);
    if (!rc) rc = dsdn_key_file_load(o->key, &key, error);
    if (rc) return rc;
    rc = committee_lock(o, &key, &m.lock, error);
    if (!rc) rc = loop_open(&m.loop, error);
    if (!rc) {
        loop_catch(&m.loop);
        rc = open_all(&m, &key, keys, error);
        if (!rc) rc = go_round(&m, error);
        if (!rc) rc = finish(&m, error);
        if (rc && m.kept) /* the others may have heard that it is there, and be done */
            dsdn_line(&m.lines, DSDN_WARN, "ceremony",
                      "where another member has %s all is well: copy it.  If none has, remove %s, and all "
                      "begin anew",
                      o->output, o->share);
        loop_watch_end(&m.loop);
        dsdn_carry_free(m.carrier);
        dsdn_ceremony_free(m.ceremony);
        dsdn_buffer_free(&m.message);
        loop_close(&m.loop);
    }
    committee_unlock(&m.lock);
    dsdn_sign_wipe(&key);
    return rc;
}

/* ---- faults ---- */

static int print_fault(void *self, const struct dsdn_accusation *found, struct dsdn_error *error)
{
    const struct dsdn_members *m = self;
    char key[65];
    (void)error;
    dsdn_hex_encode(found->of.member, 32, key);
    printf("{\"member\":%u,\"key\":\"%s\",", m->list[dsdn_members_by_key(m, found->of.member)].id, key);
    if (found->kind == DSDN_DISPUTE_BATCHES)
        printf("\"sequence\":%llu,", (unsigned long long)found->of.sequence);
    printf("\"fault\":\"%s\"}\n", dsdn_accuse_fault(found->kind));
    return DSDN_OK;
}

int command_faults(const struct options *o, const char *const *journals, uint32_t cnt,
                   struct dsdn_error *error)
{
    static struct dsdn_members members;
    struct dsdn_genesis genesis;
    struct dsdn_engine *engine = NULL;
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, o->genesis, error);
    if (rc) return rc;
    rc = dsdn_engine_new(&dsdn_catalogue, NULL, &engine, error);
    if (!rc) rc = dsdn_engine_genesis(engine, genesis.bytes, genesis.len, error);
    if (!rc && (!genesis.event.group_public ||
                !dsdn_members_read(dsdn_engine_state(engine), genesis.event.group_public, &members)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the authority of this network is no committee");
    if (!rc) {
        const struct dsdn_accuse_search search = {dsdn_engine_state(engine), genesis.hash, print_fault,
                                                  &members};
        rc = dsdn_accuse_find(&search, journals, cnt, error);
    }
    dsdn_engine_free(engine);
    dsdn_genesis_free(&genesis);
    return rc;
}
