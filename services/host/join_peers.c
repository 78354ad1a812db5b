#include "services/host/join_peers.h"

#include "log/hash.h"
#include "net/clock.h"
#include "statemachine/checkpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    SURVEY_MS = 3000,
    TIME_DOUBLINGS = 9,  /* about three hours; a download that needs more goes on where it stopped */
    SIZE_DOUBLINGS = 14, /* 1 TiB */
    QUICK_DOUBLINGS = 4, /* 1 GiB; a pause before each further one lets more peers connect and offer less */
    PINNED_ROUNDS = 4,   /* unfinished ones, before declared checkpoints are tried in place of the pinned one */
};

/* One peer as a source. */
struct attempt {
    struct join_round *round;
    struct checkpoint_survey *survey;
    const struct checkpoint_source *source;
    const struct join_need *need;
    bool pinned_only;
    uint64_t deadline_ms;
    uint32_t first; /* the item of its list that is wanted, unless a pinned one is */
    bool used_partial;
    /* Of the whole round. */
    bool too_slow, too_large, cancelled;
};

struct download {
    int fd;
    const char *path;
};

static int run(struct attempt *a, struct checkpoint_task *task, struct dsdn_error *error)
{
    uint64_t now_ms = clock_ticks();
    task->survey = a->survey;
    task->source = a->source;
    task->timeout_ms = a->deadline_ms > now_ms ? (uint32_t)(a->deadline_ms - now_ms) : 0;
    a->cancelled = a->cancelled || !a->round->run(a->round->self, task);
    if (a->cancelled) return dsdn_fail(error, DSDN_E_INTERRUPTED, "cancelled");
    a->too_slow |= task->error.code == DSDN_E_AGAIN;
    if (task->error.code && error) *error = task->error;
    return task->error.code;
}

static struct listed_checkpoint listed_as(const struct offered_checkpoint *c)
{
    struct listed_checkpoint listed = {.sequence = c->declared.sequence, .bytes = c->bytes};
    memcpy(listed.root, c->declared.root, 32);
    return listed;
}

/* ---- the requests of join_fetch ---- */

static int read_offer(const struct offer_source *source, struct offer *offer, struct dsdn_error *error)
{
    const struct attempt *a = source->self;
    const struct checkpoint_list *list = &a->source->list;
    (void)error;
    *offer = (struct offer){.cnt = list->cnt - a->first, .has_batch = list->has_batch};
    memcpy(offer->genesis, a->need->signers.genesis, 32); /* the handshake compared it */
    memcpy(offer->batch, list->batch, sizeof offer->batch);
    for (uint32_t i = 0; i < offer->cnt; i++) {
        const struct listed_checkpoint *c = &list->items[a->first + i];
        offer->checkpoints[i] =
            (struct offered_checkpoint){.declared.sequence = c->sequence, .bytes = c->bytes, .height = c->height, .time_ms = c->time_ms};
        memcpy(offer->checkpoints[i].declared.root, c->root, 32);
    }
    return DSDN_OK;
}

static int read_declarations(const struct offer_source *source, uint64_t sequence, struct dsdn_buffer *declarations,
                             struct dsdn_error *error)
{
    struct checkpoint_task task = {
        .kind = KIND_DECLARATIONS, .checkpoint.sequence = sequence, .bytes = declarations, .bytes_max = DSDN_DECLARATIONS_MAX};
    struct attempt *a = source->self;
    int rc = run(a, &task, error);
    a->round->unfinished |= rc == DSDN_E_AGAIN || rc == DSDN_E_IO;
    return rc;
}

static int write_part(void *self, uint64_t offset, struct dsdn_view part, struct dsdn_error *error)
{
    const struct download *d = self;
    return dsdn_io_write_at(&dsdn_io_system, d->fd, part.bytes, part.len, offset, d->path, error);
}

/* Whatever an earlier attempt or process left counts if it has the right hash, so nothing else needs to be saved. */
static void find_parts(const struct download *d, uint64_t size, const struct checkpoint_task *task, uint8_t *part)
{
    for (uint64_t i = 0; i < checkpoint_part_cnt(size < task->checkpoint.bytes ? size : task->checkpoint.bytes); i++) {
        uint8_t hash[32];
        size_t len = checkpoint_part_len(task->checkpoint.bytes, i);
        if (dsdn_io_read_at(&dsdn_io_system, d->fd, part, len, i * CHECKPOINT_PART, d->path, NULL)) return;
        dsdn_sha256(part, len, hash);
        task->have[i] = dsdn_equal32(hash, task->bytes->bytes + 32 * i);
    }
}

static int fetch_parts(struct attempt *a, struct download *d, uint64_t size, struct checkpoint_task task, struct dsdn_error *error)
{
    uint8_t *part = malloc(CHECKPOINT_PART);
    task = (struct checkpoint_task){.kind = KIND_PART, .checkpoint = task.checkpoint, .bytes = task.bytes, .write = write_part, .self = d};
    task.have = calloc(task.bytes->len / 32, sizeof *task.have);
    int rc = part && task.have ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to fetch a checkpoint");
    if (!rc) find_parts(d, size, &task, part);
    if (!rc) rc = run(a, &task, error);
    if (!rc) rc = dsdn_io_truncate(&dsdn_io_system, d->fd, task.checkpoint.bytes, d->path, error);
    free(task.have);
    free(part);
    return rc;
}

static int fetch_file(struct attempt *a, const struct offered_checkpoint *checkpoint, const char *path, struct dsdn_error *error)
{
    struct dsdn_buffer manifest = {NULL, 0, 0};
    struct checkpoint_task task = {.kind = KIND_MANIFEST, .checkpoint = listed_as(checkpoint), .bytes = &manifest};
    struct download d = {.path = path};
    uint64_t size = 0;
    int rc = dsdn_io_open(&dsdn_io_system, path, O_RDWR | O_CREAT, 0600, &d.fd, error);
    if (rc) return rc;
    task.bytes_max = 32 * (size_t)checkpoint_part_cnt(checkpoint->bytes);
    rc = dsdn_io_size(&dsdn_io_system, d.fd, &size, path, error);
    if (!rc) rc = offer_check_space(d.fd, checkpoint->bytes, error);
    if (!rc) rc = run(a, &task, error);
    if (!rc) rc = fetch_parts(a, &d, size, task, error);
    a->round->unfinished |= rc == DSDN_E_AGAIN || rc == DSDN_E_IO;
    close(d.fd);
    dsdn_buffer_free(&manifest);
    return rc;
}

/* Steps on the way to the wanted checkpoint must not overwrite what has arrived of it. */
static int download(const struct offer_source *source, const struct offered_checkpoint *checkpoint, const char *path,
                    struct dsdn_error *error)
{
    struct attempt *a = source->self;
    const char *partial = a->round->partial;
    if (checkpoint->bytes > JOIN_FIRST_BYTES << a->round->patience.size_doublings) {
        a->too_large = a->round->unfinished = true;
        return dsdn_fail(error, DSDN_E_AGAIN, "it has %llu bytes, and smaller ones are tried first", (unsigned long long)checkpoint->bytes);
    }
    (void)unlink(path);
    a->used_partial = a->pinned_only || checkpoint->declared.sequence == a->source->list.items[a->first].sequence;
    int rc = fetch_file(a, checkpoint, a->used_partial ? partial : path, error);
    return rc || !a->used_partial || link(partial, path) == 0 ? rc : dsdn_fail_errno(error, errno, "cannot link %.200s", path);
}

static const struct offer_requests peer_requests = {read_offer, read_declarations, download};

/* ---- a round ---- */

static bool lists_pinned(const struct checkpoint_list *list, const struct dsdn_declared *pinned)
{
    for (const struct listed_checkpoint *c = list->items; c < list->items + list->cnt; c++)
        if (c->sequence == pinned->sequence && dsdn_equal32(c->root, pinned->root)) return true;
    return false;
}

/* The checkpoint whose download is under way, if the follower can still start from it; otherwise the newest. */
static uint32_t wanted_item(const struct attempt *a)
{
    const struct checkpoint_list *list = &a->source->list;
    uint64_t next = a->pinned_only ? 0 : dsdn_checkpoint_claimed_sequence(&dsdn_io_system, a->round->partial);
    for (uint32_t i = 0; i < list->cnt && next > a->need->log_end; i++) {
        const struct listed_checkpoint *c = &list->items[i];
        if (c->sequence == next - 1 && join_is_useful(a->need, c->height, c->time_ms)) return i;
    }
    return 0;
}

/* Anybody can dial us, and a pinned checkpoint shows that the network has some. */
static bool is_believed(const struct attempt *a)
{
    return a->source->outbound && (a->source->list.cnt || dsdn_zero32(a->need->pinned.root));
}

/* That somebody lied or was slow says more than that another peer has nothing, and a lack of room says most. */
static int ask_each(struct attempt *a, const char *path, struct join_found *found, struct dsdn_error *refusal)
{
    struct join_round *r = a->round;
    for (a->source = a->survey->sources; a->source < a->survey->sources + a->survey->cnt && !a->cancelled; a->source++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        char key[9], address[IP_TEXT_CAP];
        if (!a->source->answered || lists_pinned(&a->source->list, &a->need->pinned) != a->pinned_only) continue;
        dsdn_hex_encode(a->source->key, 4, key);
        (void)snprintf(r->shown, sizeof r->shown, "peer %s at %s", key, ip_format(&a->source->address, address));
        a->deadline_ms = clock_ticks() + ((uint64_t)JOIN_FIRST_MS << r->patience.time_doublings);
        a->used_partial = false;
        a->first = wanted_item(a);
        int rc = join_fetch(&(struct offer_source){.requests = &peer_requests, .self = a}, a->need, path, found, &why);
        if (!rc) return DSDN_OK;
        bool undelivered = rc == DSDN_E_IO || rc == DSDN_E_AGAIN || rc == DSDN_E_NOT_FOUND;
        /* An older checkpoint that is refused must not hide the newest one from the next round. */
        bool abandoned = a->first && !undelivered && !found->forged && !a->cancelled;
        r->unfinished |= abandoned;
        r->answered |= !found->forged && !undelivered && !abandoned && is_believed(a);
        if (found->forged) (void)run(a, &(struct checkpoint_task){.why = why.message}, NULL);
        if (abandoned || (a->used_partial && (found->forged || rc == DSDN_E_NO_SPACE))) (void)unlink(r->partial);
        (void)unlink(path);
        if (join_lacks_room(refusal->code)) continue;
        if (refusal->code == DSDN_E_INCOMPLETE || found->forged || join_lacks_room(rc))
            dsdn_fail(refusal, rc, "%s: %.280s", r->shown, why.message);
    }
    return refusal->code;
}

int join_ask_peers(struct join_round *r, const struct join_need *need, const char *path, struct join_found *found, struct dsdn_error *error)
{
    struct attempt a = {.round = r, .survey = calloc(1, sizeof *a.survey), .need = need, .deadline_ms = clock_ticks() + SURVEY_MS};
    struct dsdn_error refusal = DSDN_ERROR_INIT;
    struct join_patience *patience = &r->patience;
    r->answered = r->unfinished = r->at_once = false;
    if (!a.survey) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to fetch a checkpoint");
    (void)run(&a, &(struct checkpoint_task){.kind = KIND_CHECKPOINTS}, NULL);
    int rc = dsdn_fail(&refusal, DSDN_E_INCOMPLETE, "%s", a.survey->cnt ? "no peer has sent a list of checkpoints" : "no peer is connected");
    a.pinned_only = true;
    if (!dsdn_zero32(need->pinned.root)) rc = ask_each(&a, path, found, &refusal);
    a.pinned_only = false;
    if (rc && (!r->unfinished || patience->rounds >= PINNED_ROUNDS)) rc = ask_each(&a, path, found, &refusal);
    free(a.survey);
    r->unfinished &= rc && !a.cancelled;
    r->at_once = r->unfinished && a.too_large && !a.too_slow && patience->size_doublings < QUICK_DOUBLINGS;
    patience->rounds += r->unfinished && !r->at_once;
    patience->time_doublings += rc && a.too_slow && patience->time_doublings < TIME_DOUBLINGS;
    patience->size_doublings += r->unfinished && a.too_large && patience->size_doublings < SIZE_DOUBLINGS;
    if (rc && error) *error = refusal;
    return rc;
}
