/* service_copy.c: brings the patches of the active node to the standby, one request at a time.
 *
 * Each answer lists the standby's states, and the next request has the patch that follows the latest one in
 * common.  If there is none to send, a request without records says where /data stands.  So neither side has
 * anything to remember over a restart. */
#include "products/compute/node/service_changes.h"

#include "roles/amount.h"
#include "products/compute/node/service_instance.h"
#include "products/storage/buckets/bytes.h"

#include <sys/param.h>
#include <unistd.h>

/* The head of a request is the service's ID, the pin, and the head of a patch.  That has an age in place of
 * its time, so the clocks of the two nodes need not agree.  A last byte says whether output waits for the
 * standby.  The answer to such a request ends with the ID of the journal, and a byte that says whether the
 * standby is leaving.  Release 0.5.0 has none of these. */
enum { PIN_AT = 32, PATCH_AT = PIN_AT + 8, NEEDS_AT = PATCH_AT + PATCH_HEAD_LEN, HEAD_LEN = NEEDS_AT + 1 };
enum { ANSWER_END_LEN = 9, ANSWER_MAX = 8 * (CHAIN_MAX + 1) + ANSWER_END_LEN };
enum { RETRY_MS = 1000, NEEDED_MS = 2 * CHAIN_TAKE_MS + RETRY_MS };

static void on_stream(void *self, struct mux_stream *s)
{
    (void)s;
    hosting_wake(self);
}

/* ---- the active node ---- */

static void end_request(struct changes_sender *s)
{
    if (s->offset < s->end) close(s->fd);
    mux_close(s->stream);
    s->stream = NULL;
    s->offset = s->end = 0;
}

static void fail_request(struct changes_sender *s)
{
    end_request(s);
    s->state_cnt = 0;
    s->next_ms = clock_ticks() + RETRY_MS;
}

static void begin_request(struct hosted *h, struct changes_sender *s)
{
    const struct service_journal *j = &h->changes->journal;
    struct patch patch = {.from = chain_head(&j->chain), .to = chain_head(&j->chain)};
    struct dsdn_error error;
    uint8_t head[HEAD_LEN];
    int n = chain_common(&j->chain, s->states, s->state_cnt);
    bool has_patch = n >= 0 && (uint32_t)n < j->chain.cnt;
    bool has_news =
        n >= 0 && (has_patch || s->time_ms != hosted_changes_time(h) || s->needs != hosted_needs_standby(h));
    if (!has_news && clock_ticks() < s->next_ms) return;
    int rc = has_patch ? service_journal_read(j, (uint32_t)n, &s->fd, &error) : DSDN_OK;
    if (rc == DSDN_E_CHECKSUM) hosted_changes_drop(h, &error);
    if (rc) {
        fail_request(s);
        return;
    }
    if (has_patch) patch = j->chain.patches[n];
    s->offset = PATCH_HEAD_LEN;
    s->end = PATCH_HEAD_LEN + patch.bytes;
    if (has_patch && !patch.bytes) close(s->fd);
    s->state = patch.to;
    s->time_ms = patch.to == chain_head(&j->chain) ? hosted_changes_time(h) : patch.time_ms;
    s->active_ms = clock_ticks();
    patch.time_ms = s->time_ms ? dsdn_capped_sub(clock_time(), s->time_ms) : UINT64_MAX;
    memcpy(head, h->id, 32);
    dsdn_store64(head + PIN_AT, hosted_changes_pin(h));
    patch_head_encode(&patch, head + PATCH_AT);
    head[NEEDS_AT] = s->needs = hosted_needs_standby(h);
    s->stream = mux_link_open(h->peer.link, SERVICE_CHANGES, head, sizeof head);
    if (s->stream)
        mux_watch(s->stream, on_stream, h->node);
    else
        fail_request(s);
}

static bool send_some(struct hosted *h, struct changes_sender *s)
{
    uint8_t bytes[DSDN_GUEST_BLOCK];
    uint64_t begun_ms = clock_ticks();
    for (size_t len; (len = MIN(MIN(sizeof bytes, s->end - s->offset), mux_room(s->stream)));) {
        if (dsdn_io_read_at(&dsdn_io_system, s->fd, bytes, len, s->offset, "a patch", NULL)) return false;
        s->offset += mux_write(s->stream, bytes, len);
        if (s->offset == s->end) close(s->fd);
        s->active_ms = clock_ticks();
        if (s->active_ms - begun_ms < INSTANCE_STEP_MS) continue;
        hosting_wake(h->node);
        break;
    }
    return clock_ticks() - s->active_ms <= CHANGES_STALL_MS;
}

static void take_answer(struct hosted *h, struct changes_sender *s)
{
    const struct chain_of_patches *chain = &h->changes->journal.chain;
    uint8_t bytes[ANSWER_MAX];
    size_t len = mux_read(s->stream, bytes, sizeof bytes);
    const bool has_end = len >= ANSWER_END_LEN && len % sizeof *s->states;
    if (has_end) len -= ANSWER_END_LEN;
    s->journal = dsdn_load64(has_end ? bytes + len : s->node);
    s->leaves = has_end && bytes[len + sizeof s->journal];
    s->state_cnt = MIN(len, sizeof s->states) / sizeof *s->states;
    memcpy(s->states, bytes, s->state_cnt * sizeof *s->states);
    s->answered_ms = clock_ticks();
    s->next_ms = s->answered_ms + CHAIN_TAKE_MS;
    s->has_warned = false;
    if (s->state_cnt && s->states[s->state_cnt - 1] == s->state) s->copied_ms = s->time_ms;
    /* Under constant changes, a patch may have been taken while the last one was on its way. */
    int n = chain_common(chain, s->states, s->state_cnt);
    if (n >= 0 && (uint32_t)n + (s->end > PATCH_HEAD_LEN) >= chain->cnt) s->level_ms = s->answered_ms;
    end_request(s);
}

static void continue_request(struct hosted *h, struct changes_sender *s)
{
    if (!mux_is_finished(s->stream)) {
        if (!send_some(h, s)) fail_request(s);
        return;
    }
    if (mux_code(s->stream) == MUX_OK) {
        take_answer(h, s);
        return;
    }
    if (mux_code(s->stream) == MUX_REFUSED && !s->has_warned) {
        hosted_log(h, DSDN_WARN,
                   "the standby does not take the changes of /data, so it cannot take over with them: %s",
                   mux_reason(s->stream));
        s->has_warned = true;
    }
    fail_request(s);
}

static void step_sender(struct hosted *h)
{
    struct changes_sender *s = &h->changes->sender;
    bool sends =
        hosted_holds(h) && (service_place_of(&h->newest->header, h->peer.node) || hosted_needs_standby(h));
    if (!sends || !dsdn_equal32(s->node, h->peer.node)) {
        end_request(s);
        *s = (struct changes_sender){.stream = NULL};
        memcpy(s->node, h->peer.node, 32);
    }
    if (s->stream) continue_request(h, s);
    if (!sends || s->stream || !h->peer.link) return;
    begin_request(h, s);
    if (s->stream) continue_request(h, s);
}

/* ---- the standby ---- */

static void end_reception(struct changes_receiver *r, enum mux_code code, const char *reason)
{
    if (code) {
        mux_reset(r->records.stream, code, reason);
        r->records.stream = NULL;
    }
    if (r->writer) record_stream_close(&r->records);
    patch_writer_free(r->writer);
    r->writer = NULL;
}

static void answer(const struct hosted *h, struct mux_stream *s)
{
    const struct chain_of_patches *chain = &h->changes->journal.chain;
    uint8_t bytes[ANSWER_MAX], *at = bytes;
    for (uint32_t n = 0; n <= chain->cnt; n++) bytes_put_number(&at, chain_state_at(chain, n), 8);
    if (h->changes->receiver.tells) {
        bytes_put_number(&at, h->changes->id, 8);
        bytes_put_number(&at, h->node->host.loop.stopped || h->decision.role == SERVICE_ENDED, 1);
    }
    (void)mux_write(s, bytes, (size_t)(at - bytes)); /* a new stream takes that much */
}

static void note_state(struct hosted_changes *c, const struct patch *patch)
{
    c->known_state = patch->to;
    c->known_ms = patch->time_ms;
    c->is_copy = true;
}

/* A claim records how much the journal has, so nothing is added after it. */
static bool is_receiving(const struct hosted *h)
{
    const enum service_role role = h->decision.role;
    return h->changes && (role == SERVICE_STANDBY || role == SERVICE_PREPARING ||
                          (role == SERVICE_ENDED && hosted_is_needed(h)));
}

bool hosted_is_needed(const struct hosted *h)
{
    const struct changes_receiver *r = h->changes ? &h->changes->receiver : NULL;
    return r && r->needed_ms && (r->writer || clock_ticks() - r->needed_ms < NEEDED_MS);
}

void hosted_copy_accept(struct hosted *h, struct mux_stream *s, const uint8_t caller[32],
                        struct dsdn_view head)
{
    const struct service_lease *lease = &h->data.lease.published;
    struct dsdn_error error;
    struct patch patch;
    if (!lease->term || lease->released || !dsdn_equal32(caller, lease->holder) || !is_receiving(h)) {
        mux_reset(s, MUX_ELSEWHERE, "this node is not the caller's standby");
        return;
    }
    if (head.len < NEEDS_AT || !patch_head_decode(head.bytes + PATCH_AT, &patch)) {
        mux_reset(s, MUX_REFUSED, "the head of the patch is malformed");
        return;
    }
    struct hosted_changes *c = h->changes;
    struct changes_receiver *r = &c->receiver;
    end_reception(r, MUX_FAILED, "a later request has come");
    patch.time_ms = dsdn_capped_sub(clock_time(), patch.time_ms);
    r->pin = dsdn_load64(head.bytes + PIN_AT);
    r->has_pin = true;
    r->tells = head.len > NEEDS_AT;
    r->needed_ms = r->tells && head.bytes[NEEDS_AT] ? clock_ticks() : 0;
    bool fits = chain_find(&c->journal.chain, patch.from) >= 0;
    if (fits && patch.from == patch.to) {
        chain_cut(&c->journal.chain, patch.to);
        service_journal_sweep(&c->journal);
        note_state(c, &patch);
    }
    if (!fits || patch.from == patch.to) {
        answer(h, s);
        mux_close(s);
        return;
    }
    int rc = patch_writer_new(&c->journal, &patch, hosted_data_max(h), &r->writer, &error);
    if (rc) {
        mux_reset(s, rc == DSDN_E_AGAIN ? MUX_BUSY : MUX_REFUSED, error.message);
        return;
    }
    r->records.stream = s;
    r->bytes = patch.bytes;
    r->active_ms = clock_ticks();
    mux_watch(s, on_stream, h->node);
    hosting_wake(h->node);
}

static int receive_some(struct hosted *h, struct changes_receiver *r, struct dsdn_error *error)
{
    struct service_record record;
    const struct patch *patch = patch_writer_patch(r->writer);
    if (patch->bytes > r->bytes)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the patch is longer than its head says");
    if (patch->bytes < r->bytes) {
        int rc = record_stream_peek(&r->records, &record, error);
        if (!rc) rc = patch_writer_add(r->writer, record, error);
        if (!rc) record_stream_skip(&r->records);
        return rc;
    }
    int rc = patch_writer_finish(r->writer, h->data.jobs, error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (!rc) note_state(h->changes, patch);
    answer(h, r->records.stream);
    end_reception(r, MUX_OK, "");
    return DSDN_OK;
}

static void step_receiver(struct hosted *h)
{
    struct changes_receiver *r = &h->changes->receiver;
    struct dsdn_error error;
    if (!is_receiving(h)) end_reception(r, MUX_FAILED, "this node is no longer the standby");
    for (uint64_t begun_ms = clock_ticks(); r->writer;) {
        int rc = receive_some(h, r, &error);
        if (rc && (rc != DSDN_E_AGAIN || clock_ticks() - r->active_ms > CHANGES_STALL_MS))
            end_reception(r, MUX_REFUSED, error.message);
        if (rc) return;
        r->active_ms = clock_ticks();
        if (r->active_ms - begun_ms < INSTANCE_STEP_MS) continue;
        hosting_wake(h->node);
        return;
    }
}

/* ---- both ---- */

void hosted_copy_step(struct hosted *h)
{
    if (hosted_holds(h)) h->changes->is_copy = h->changes->receiver.has_pin = false;
    step_sender(h);
    step_receiver(h);
}

void hosted_copy_close(struct hosted *h)
{
    end_request(&h->changes->sender);
    end_reception(&h->changes->receiver, MUX_FAILED, "the node is stopping");
}
