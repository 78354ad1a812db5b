#include "products/ledger/service/ledger_takeover.h"

#include "log/small_file.h"
#include "net/link/listener.h"
#include "products/ledger/service/ledger.h"
#include "products/ledger/service/ledger_reading_key.h"
#include "sinks/publish/batch_journal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* DATA/stance, little-endian: the epoch, the key, the stance in one byte, and a CRC-32C. */
enum { AT_KEY = 8, AT_STANCE = 40, STANCE_LEN = 41 };

enum { PROOF_MS = 6000 }; /* so long before a takeover is due, the standby tries whether it can post */

static const struct dsdn_small_file stance_file = {.what = "the standby's record of a takeover",
                                                   .remedy = "remove it, and then take over or use a new key",
                                                   .len = STANCE_LEN};

#define TAKES_OVER "the standby has begun to take over"

static const struct dsdn_sys_row_head *head_of(const struct ledger *l)
{
    return dsdn_head(host_state(&l->seq.host));
}

/* ---- the stance ---- */

static const char *stance_path(const struct ledger *l, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/stance", l->seq.options->host.data);
    return path;
}

static int load_stance(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_takeover *t = &l->takeover;
    char path[PATH_MAX];
    uint8_t bytes[STANCE_LEN];
    const int rc =
        dsdn_small_file_read_into(&dsdn_io_system, &stance_file, stance_path(l, path), bytes, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    if (bytes[AT_STANCE] > LEDGER_STANCE_BEHIND) return dsdn_small_file_damaged(&stance_file, path, error);
    t->stance.epoch = dsdn_load64(bytes);
    memcpy(t->stance.key, bytes + AT_KEY, 32);
    t->stance.value = bytes[AT_STANCE];
    return dsdn_io_sync_parent(&dsdn_io_system, path,
                               error); /* its writer may have died before it synced the name */
}

enum ledger_stance ledger_takeover_stance(const struct ledger *l, uint64_t epoch)
{
    const struct ledger_takeover *t = &l->takeover;
    return t->stance.epoch == epoch && dsdn_equal32(t->stance.key, l->seq.key.public_key) ? t->stance.value
                                                                                          : LEDGER_STANCE_NEW;
}

static int set_stance(struct ledger *l, uint64_t epoch, enum ledger_stance stance, struct dsdn_error *error)
{
    struct ledger_takeover *t = &l->takeover;
    char path[PATH_MAX];
    uint8_t bytes[STANCE_LEN];
    if (stance == ledger_takeover_stance(l, epoch)) return DSDN_OK;
    assert(ledger_takeover_stance(l, epoch) != LEDGER_STANCE_REFUSING);
    dsdn_store64(bytes, epoch);
    memcpy(bytes + AT_KEY, l->seq.key.public_key, 32);
    bytes[AT_STANCE] = (uint8_t)stance;
    const int rc = dsdn_small_file_write(&dsdn_io_system, &stance_file, stance_path(l, path), bytes,
                                         sizeof bytes, error);
    if (rc) return rc;
    t->stance.epoch = epoch;
    memcpy(t->stance.key, l->seq.key.public_key, 32);
    t->stance.value = stance;
    return DSDN_OK;
}

/* ---- acknowledging ---- */

static bool is_sequencer(const struct ledger *l, const struct connection_remote *remote)
{
    return dsdn_equal32(remote->key, head_of(l)->authority);
}

/* Why nothing may be acknowledged now, in words for the sequencer's operator; NULL: it may. */
static const char *refusal(const struct ledger *l)
{
    const struct dsdn_sys_row_head *head = head_of(l);
    if (l->failure.code) return "the standby is stopping";
    if (l->takeover.is_recall) return "a recall carries nothing to the standby";
    if (!l->seq.host.has_state) return "the standby has not read the log yet";
    if (ledger_reading_key_check(l, nullptr)) return "the standby's reading key has ended";
    if (!is_sequencer(l, mux_link_remote(l->takeover.link.mux))) return "this key was replaced";
    if (!dsdn_equal32(head->next_authority, l->seq.key.public_key))
        return "the standby has not read that it is named";
    if (l->seq.options->take_over == head->next_epoch ||
        ledger_takeover_stance(l, head->next_epoch) == LEDGER_STANCE_REFUSING)
        return TAKES_OVER;
    /* As a former sequencer.  Its lock would keep it from posting the promised batches for those places. */
    if (dsdn_signer_end(l->seq.signer) > head->sequence)
        return "the standby has signed batches that the log has not passed yet";
    return NULL;
}

/* Ends the link if it must not be served any more. */
static bool still_serves(struct ledger *l)
{
    const char *why = refusal(l);
    if (why) ledger_link_end(&l->takeover.link, why);
    return !why;
}

/* After a failure of the disk, only a new process knows what is on it. */
static void give_up(struct ledger *l, const struct dsdn_error *why)
{
    const bool is_refusal = why->code == DSDN_E_MALFORMED || why->code == DSDN_E_CHAIN ||
                            why->code == DSDN_E_LOCKED || why->code == DSDN_E_TOO_LARGE;
    if (!is_refusal) l->failure = *why;
    ledger_link_end(&l->takeover.link, is_refusal ? why->message : "the standby cannot write to its disk");
}

static void on_record(void *self, struct dsdn_view record)
{
    struct ledger *l = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (still_serves(l) && dsdn_batch_journal_add(ledger_journal(l), record, l->seq.origin_lag, &why))
        give_up(l, &why);
}

static void on_mark(void *self, uint64_t mark)
{
    struct ledger *l = self;
    struct ledger_takeover *t = &l->takeover;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!still_serves(l)) return;
    assert(t->epoch != head_of(l)->next_epoch);
    t->silence_ms = 0;
    if (dsdn_batch_journal_sync(ledger_journal(l), &why) ||
        set_stance(l, head_of(l)->next_epoch, LEDGER_STANCE_SERVING, &why)) {
        give_up(l, &why);
        return;
    }
    t->has_linked = true;
    ledger_link_put_mark(&t->link, mark);
}

static void on_ended(void *self, const char *why)
{
    const struct ledger *l = self;
    dsdn_line(l->seq.lines, DSDN_DEBUG, "standby", "the link to the sequencer has ended: %s", why);
}

static void answer_recall(struct ledger *l)
{
    struct ledger_takeover *t = &l->takeover;
    if (t->link.stream && t->is_recall && !t->has_answered)
        t->has_answered = ledger_recall_answer(l, &t->link, &t->recalled);
}

static bool is_head(const struct ledger *l, uint64_t epoch, const uint8_t *head, size_t len)
{
    uint8_t expected[LEDGER_LINK_HEAD_LEN];
    ledger_link_head(l->seq.genesis.hash, epoch, expected);
    return len == sizeof expected && memcmp(head, expected, len) == 0;
}

static void on_stream(void *self, struct mux_stream *stream, uint8_t kind, const uint8_t *head,
                      size_t head_len)
{
    struct ledger_link *link = self;
    struct ledger *l = link->self;
    struct ledger_takeover *t = &l->takeover;
    ledger_link_attach(link, stream);
    t->is_recall = kind == LEDGER_LINK_KIND && is_head(l, LEDGER_LINK_RECALL, head, head_len);
    t->has_answered = false;
    t->recalled = 0;
    answer_recall(l);
    if (t->is_recall || !still_serves(l)) return;
    if (kind == LEDGER_LINK_KIND && is_head(l, head_of(l)->next_epoch, head, head_len))
        ledger_link_put_mark(link, 0);
    else
        ledger_link_end(link, "the standby is of another ledger or epoch");
}

static void on_connection(void *self, struct connection *connection)
{
    struct ledger *l = self;
    struct ledger_link *link = &l->takeover.link;
    const struct mux_link_options options = ledger_link_options(link, &l->seq.host.loop.uv, on_stream);
    if (!is_sequencer(l, connection_remote(connection))) {
        connection_close(connection);
        return;
    }
    ledger_link_end(link, "another process has connected with the sequencer's key");
    link->mux = mux_link_accept(&options, connection);
}

/* ---- taking over ---- */

void ledger_takeover_applied(struct ledger *l, const struct dsdn_sys_row_head *head, uint64_t sequence)
{
    struct ledger_takeover *t = &l->takeover;
    struct dsdn_journal_batch known;
    if (!t->listener || dsdn_batch_journal_find(ledger_journal(l), sequence, &known)) return;
    t->silence_ms = 0;
    if (!t->has_linked && sequence >= t->first_new &&
        ledger_takeover_stance(l, head->next_epoch) == LEDGER_STANCE_SERVING)
        (void)set_stance(l, head->next_epoch, LEDGER_STANCE_BEHIND, &l->failure);
}

static uint64_t limit_ms(const struct ledger *l)
{
    return 1000 * l->seq.options->take_over_after_s;
}

/* A pause of this process adds only a little, because the sequencer's rounds may be waiting unread. */
static void count_silence(struct ledger *l, enum ledger_stance stance)
{
    struct ledger_takeover *t = &l->takeover;
    const uint64_t most_ms = limit_ms(l) / 4, passed_ms = clock_ticks() - t->turn_ms;
    t->turn_ms += passed_ms;
    if (stance == LEDGER_STANCE_NEW || ledger_staleness(l) || l->seq.host.phase == HOST_STALLED)
        t->silence_ms = 0;
    else
        t->silence_ms += passed_ms < most_ms ? passed_ms : most_ms;
    if (!t->has_told_silence) t->silence_height = l->rescue.read_to;
    if (t->silence_ms >= limit_ms(l) && !t->has_told_silence)
        dsdn_line(l->seq.lines, DSDN_WARN, "sequencer", "the sequencer has been silent for %" PRIu64 " s%s",
                  t->silence_ms / 1000,
                  l->rescue.has_proof ? "" : "; the standby takes over once it has shown that it can post");
    t->has_told_silence = t->silence_ms >= limit_ms(l);
}

static bool wants_proof(const struct ledger *l)
{
    const uint64_t silence_ms = l->takeover.silence_ms;
    return silence_ms && silence_ms >= limit_ms(l) / 2 && silence_ms + PROOF_MS >= limit_ms(l);
}

/* A process that lacks the rules would exit instead of signing. */
static bool is_fit(struct ledger *l)
{
    struct ledger_takeover *t = &l->takeover;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char text[sizeof t->unfit.message];
    if (!ledger_keys_check_module(l, &why)) {
        dsdn_trouble_off(l->seq.lines, &t->unfit, "standby");
        return true;
    }
    const bool lacks_key = why.code == DSDN_E_INCOMPLETE;
    (void)snprintf(text, sizeof text, "this standby cannot take over by itself: %.300s",
                   lacks_key ? why.message
                             : ledger_discreet(l, "its module does not fit the log", why.message));
    dsdn_trouble_on(l->seq.lines, &t->unfit, "standby", text,
                    lacks_key ? LEDGER_READING_KEY_ADVICE
                              : "restart it with the newest module, or without --catalogue");
    return false;
}

static bool may_lack_promises(struct ledger *l, enum ledger_stance stance)
{
    struct ledger_takeover *t = &l->takeover;
    const bool may_lack =
        stance == LEDGER_STANCE_BEHIND && l->rescue.read_to <= t->silence_height + l->seq.origin_lag;
    if (!may_lack)
        dsdn_trouble_off(l->seq.lines, &t->behind, "standby");
    else if (t->has_told_silence)
        dsdn_trouble_on(
            l->seq.lines, &t->behind, "standby",
            "this standby's data is older than the log, so it may lack preconfirmations, and does "
            "not take over by itself before they would lapse",
            "bring the sequencer back; if it is lost, restart the standby with --take-over");
    return may_lack;
}

static bool is_due(struct ledger *l, enum ledger_stance stance)
{
    if (l->seq.options->take_over == head_of(l)->next_epoch) return true;
    if (!limit_ms(l) || !is_fit(l)) return false;
    if (stance == LEDGER_STANCE_REFUSING) return true;
    count_silence(l, stance);
    if (may_lack_promises(l, stance)) return false;
    if (l->takeover.silence_ms >= limit_ms(l) && l->rescue.has_proof) return true;
    if (!ledger_rescue_has_stood_in(l)) return false;
    dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
              "the standby has posted a batch that the sequencer could not");
    return true;
}

static int begin(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_takeover *t = &l->takeover;
    int rc = ledger_keys_check_module(l, error);
    if (!rc) rc = set_stance(l, head_of(l)->next_epoch, LEDGER_STANCE_REFUSING, error);
    if (rc) return rc;
    if (!t->is_recall) ledger_link_end(&t->link, TAKES_OVER);
    t->epoch = head_of(l)->next_epoch;
    dsdn_line(l->seq.lines, DSDN_INFO, "sequencer", "taking over as the sequencer of epoch %" PRIu64,
              t->epoch);
    return DSDN_OK;
}

int ledger_takeover_turn(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_takeover *t = &l->takeover;
    const enum ledger_stance stance = ledger_takeover_stance(l, head_of(l)->next_epoch);
    answer_recall(l);
    if (l->keys.role != LEDGER_STANDBY || t->epoch == head_of(l)->next_epoch) {
        t->silence_ms = 0;
        l->rescue = (struct ledger_rescue){.read_to = l->rescue.read_to};
        return DSDN_OK;
    }
    if (is_due(l, stance)) return begin(l, error);
    if (stance == LEDGER_STANCE_REFUSING && !t->refusing.on)
        dsdn_trouble_on(l->seq.lines, &t->refusing, "standby",
                        "this standby has begun a takeover, so the sequencer can give no preconfirmations",
                        "finish it with --take-over, or give the standby a new key");
    return ledger_rescue_turn(l, wants_proof(l), error);
}

/* ---- opening ---- */

int ledger_takeover_open(struct ledger *l, struct dsdn_error *error)
{
    static const struct ledger_link_use use = {on_record, on_mark, on_ended};
    struct ledger_takeover *t = &l->takeover;
    const struct coordinator_options *o = l->seq.options;
    struct dsdn_store_info log;
    dsdn_store_info(dsdn_follow_store(l->seq.follow), &log);
    t->first_new = log.next_sequence;
    t->link = (struct ledger_link){.use = &use, .self = l};
    if (o->take_over_after_s && !o->standby_listen)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--take-over-after needs --standby-listen, where the standby hears the sequencer");
    int rc = load_stance(l, error);
    if (rc || !o->standby_listen) return rc;
    rc = ledger_journal_open(l, error);
    if (!rc) rc = identity_new(&l->seq.key, IDENTITY_NO_EXPIRY, &t->identity, error);
    const struct listener_options options = {
        .loop = &l->seq.host.loop.uv, .address = o->standby_listen, .identity = t->identity};
    if (!rc) rc = listener_open(&options, &t->listener, error);
    if (!rc) listener_handle(t->listener, CONNECTION_SERVICE, on_connection, l);
    return rc;
}

void ledger_takeover_close(struct ledger_takeover *t)
{
    ledger_link_close(&t->link);
    listener_close(t->listener);
    identity_free(t->identity);
}
