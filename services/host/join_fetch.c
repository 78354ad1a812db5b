#include "services/host/join_fetch.h"

#include "adapters/primary.h"
#include "sinks/join/declare.h"
#include "statemachine/checkpoint.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* The way from the follower's state to the newest checkpoint.  When the validators have changed too much for one
 * step, an older checkpoint names those who sign the next. */
struct climb {
    const struct offer_source *source;
    const struct join_need *need;
    const char *path;
    struct join_found *found;
    struct dsdn_signers reached; /* of found->declared, once there is a checkpoint */
    struct dsdn_error unverified; /* why the newest checkpoint was passed over */
};

int join_need_of(struct dsdn_follow *follow, struct join_need *need, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(follow));
    struct dsdn_store_info log;
    dsdn_store_info(dsdn_follow_store(follow), &log);
    *need = (struct join_need){.catalogue = dsdn_engine_catalogue(dsdn_follow_engine(follow)),
                               .log_end = log.next_sequence, .height = dsdn_follow_want(follow),
                               .engine = dsdn_follow_engine_options(follow)};
    (void)dsdn_declared_newest(s, &need->recorded);
    (void)dsdn_follow_attestable(follow, &need->computed.sequence, need->computed.root);
    return dsdn_signers_of(s, &need->signers, error);
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

int join_need_validators(struct join_need *need, const uint8_t (*keys)[32], uint32_t cnt, struct dsdn_error *error)
{
    struct dsdn_signers *signers = &need->signers;
    struct dsdn_weighted_key *validators = calloc((size_t)cnt + 1, sizeof *validators);
    if (!validators) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u signers", cnt);
    for (uint32_t i = 0; i < cnt; i++) memcpy(validators[i].key, keys[i], 32);
    qsort(validators, cnt, sizeof *validators, by_key);
    free(signers->validators);
    signers->validators = validators;
    signers->cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        if (signers->cnt && dsdn_equal32(validators[signers->cnt - 1].key, validators[i].key)) continue;
        validators[signers->cnt] = validators[i];
        validators[signers->cnt++].weight = 1;
    }
    return DSDN_OK;
}

static bool is_expired(const struct join_need *need, uint64_t time_ms)
{
    return time_ms < need->now_ms && need->now_ms - time_ms >= (uint64_t)DSDN_PRIMARY_PERIOD * 1000;
}

bool join_is_useful(const struct join_need *need, uint64_t height, uint64_t time_ms)
{
    return height >= need->height && !is_expired(need, time_ms);
}

static int refuse(struct dsdn_error *error, const struct dsdn_declared *declared, const struct dsdn_error *why)
{
    return dsdn_fail(error, why->code, "its checkpoint after batch %llu is refused: %.200s",
                     (unsigned long long)declared->sequence, why->message);
}

static int check_state(const struct join_need *need, const struct dsdn_state *s, const struct dsdn_declared *declared,
                       struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (!dsdn_equal32(head->genesis, need->signers.genesis) || head->sequence != declared->sequence + 1)
        return dsdn_fail(error, DSDN_E_CHAIN, "it is the state of another batch or network");
    if ((!dsdn_zero32(need->recorded.root) && dsdn_declared_find(s, &need->recorded) != DSDN_RECORDED_SAME) ||
        (!dsdn_zero32(need->computed.root) && dsdn_declared_find(s, &need->computed) == DSDN_RECORDED_OTHER))
        return dsdn_fail(error, DSDN_E_CHAIN, "it does not continue the history that is final here");
    return DSDN_OK;
}

static bool is_forgery(int code)
{
    return code == DSDN_E_SIGNATURE || code == DSDN_E_ROOT || code == DSDN_E_CHECKSUM || code == DSDN_E_TRUNCATED || code == DSDN_E_MALFORMED;
}

/* A format that this program does not know may be a later one. */
static bool has_magic(const char *path)
{
    char magic[7];
    int fd;
    if (dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, NULL)) return true;
    bool found = !dsdn_io_read_at(&dsdn_io_system, fd, magic, sizeof magic, 0, path, NULL) && memcmp(magic, "DSDNCKP", sizeof magic) == 0;
    close(fd);
    return found;
}

static void keep_state(const struct join_need *need, struct dsdn_engine *engine)
{
    dsdn_engine_free(need->restored ? *need->restored : engine);
    if (need->restored) *need->restored = engine;
}

/* Downloads a checkpoint whose root is trusted, and trusts its signers from then on. */
static int step_to(struct climb *c, const struct offered_checkpoint *offered, struct dsdn_error *error)
{
    struct dsdn_checkpoint_options options = {.engine = &c->need->engine, .expect_root = offered->declared.root, .threads = 2};
    struct dsdn_engine *engine = NULL;
    int rc = c->source->requests->download(c->source, offered, c->path, error);
    /* The file of the previous step is overwritten by now, so this one cannot just be skipped. */
    if (rc == DSDN_E_NOT_FOUND && c->found->checkpoint)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "it was listed, but is no longer served");
    if (rc) return rc;
    keep_state(c->need, NULL);
    rc = dsdn_checkpoint_restore(c->need->catalogue, &options, &dsdn_io_system, c->path, &engine, NULL, error);
    c->found->forged = is_forgery(rc) || (rc == DSDN_E_FORMAT && !has_magic(c->path));
    if (rc) return rc;
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    dsdn_signers_free(&c->reached);
    rc = check_state(c->need, s, &offered->declared, error);
    if (!rc) rc = dsdn_signers_of(s, &c->reached, error);
    c->found->checkpoint = true;
    c->found->declared = offered->declared;
    c->found->header = (struct dsdn_origin){.height = head->origin_height, .time_ms = head->origin_time};
    memcpy(c->found->header.hash, head->origin_hash, 32);
    keep_state(c->need, engine);
    return rc;
}

/* UNVERIFIED: too few of the signers that are trusted so far have declared it. */
static int try_checkpoint(struct climb *c, const struct offered_checkpoint *offered, struct dsdn_error *error)
{
    const struct dsdn_signers *signers = c->found->checkpoint ? &c->reached : &c->need->signers;
    struct dsdn_buffer declarations = {NULL, 0, 0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint32_t signed_cnt = 0;
    int rc = c->source->requests->declarations(c->source, offered->declared.sequence, &declarations, &why);
    if (!rc) {
        rc = dsdn_signers_check(signers, &offered->declared, (struct dsdn_view){declarations.bytes, declarations.len},
                                &signed_cnt, &why);
        c->found->forged = is_forgery(rc);
    }
    dsdn_buffer_free(&declarations);
    if (!rc) {
        c->found->pinned = false;
        c->found->signed_cnt = signed_cnt;
        c->found->validator_cnt = signers->cnt;
        rc = step_to(c, offered, &why);
    }
    return rc ? refuse(error, &offered->declared, &why) : DSDN_OK;
}

/* Steps to the newest checkpoint that verifies among the first `end` of the offer, again and again. */
static int climb(struct climb *c, const struct offer *offer, uint32_t end, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < end;) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = try_checkpoint(c, &offer->checkpoints[i], &why);
        if (!rc) {
            end = i;
            i = 0;
        } else if (rc == DSDN_E_UNVERIFIED || rc == DSDN_E_NOT_FOUND) { /* not found: removed since it was listed */
            if (i++ == 0) c->unverified = why;
        } else {
            *error = why;
            return rc;
        }
    }
    return DSDN_OK;
}

static int stale(const struct join_need *need, uint64_t sequence, uint64_t time_ms, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_UNVERIFIED, "its checkpoint after batch %llu is stale: %s", (unsigned long long)sequence,
                     is_expired(need, time_ms) ? "it is older than seven days by this machine's clock"
                                               : "it ends before the height that is needed");
}

/* The place of the pinned checkpoint among the first `end` of the offer, or `end`. */
static uint32_t find_pinned(const struct dsdn_declared *pinned, const struct offer *offer, uint32_t end)
{
    for (uint32_t i = 0; i < end && !dsdn_zero32(pinned->root); i++) {
        const struct dsdn_declared *listed = &offer->checkpoints[i].declared;
        if (listed->sequence == pinned->sequence && dsdn_equal32(listed->root, pinned->root)) return i;
    }
    return end;
}

/* A pinned checkpoint that is too old to start from still names the signers of later ones. */
static int climb_from_pinned(struct climb *c, const struct offer *offer, uint32_t at, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    c->found->pinned = true;
    if (step_to(c, &offer->checkpoints[at], &why)) return refuse(error, &c->need->pinned, &why);
    return join_is_useful(c->need, c->found->header.height, c->found->header.time_ms) ? DSDN_OK : climb(c, offer, at, error);
}

static int fetch_checkpoint(struct climb *c, const struct offer *offer, struct dsdn_error *error)
{
    const struct join_found *found = c->found;
    uint32_t ahead = 0;
    while (ahead < offer->cnt && offer->checkpoints[ahead].declared.sequence >= c->need->log_end) ahead++;
    uint32_t pinned = find_pinned(&c->need->pinned, offer, ahead);
    int rc = pinned < ahead ? climb_from_pinned(c, offer, pinned, error) : climb(c, offer, ahead, error);
    dsdn_signers_free(&c->reached);
    if (rc || (found->checkpoint && join_is_useful(c->need, found->header.height, found->header.time_ms))) return rc;
    if (!c->unverified.code) return stale(c->need, found->declared.sequence, found->header.time_ms, error);
    *error = c->unverified;
    return error->code;
}

/* Without a checkpoint the log is read to its end as usual; the header only says which Celestia chain to read. */
static int take_header(const struct join_need *need, const struct offer *offer, struct join_found *found,
                       struct dsdn_error *error)
{
    struct dsdn_header header;
    if (!dsdn_signers_signed(&need->signers, offer->batch, &header))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "its Celestia header is refused: the known sequencer key did not sign it");
    if (header.sequence < need->log_end || !join_is_useful(need, header.origin.height, header.origin.time_ms))
        return dsdn_fail(error, DSDN_E_UNVERIFIED,
                         "its Celestia header of height %llu is stale: it is older than this log, or than seven days",
                         (unsigned long long)header.origin.height);
    found->header = header.origin;
    return DSDN_OK;
}

/* While the heights exist, a follower without room for the checkpoint can do with the header. */
static int fetch_checkpoint_or_header(struct climb *c, const struct offer *offer, struct dsdn_error *error)
{
    struct join_found header = {.checkpoint = false};
    int rc = fetch_checkpoint(c, offer, error);
    if (!join_lacks_room(rc) || c->need->pruned || !offer->has_batch || take_header(c->need, offer, &header, NULL))
        return rc;
    *c->found = header;
    return DSDN_OK;
}

static int choose(struct climb *c, const struct offer *offer, struct dsdn_error *error)
{
    const struct join_need *need = c->need;
    const struct offered_checkpoint *newest = offer->checkpoints;
    bool ahead = offer->cnt && newest->declared.sequence >= need->log_end;
    if (!dsdn_equal32(offer->genesis, need->signers.genesis))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "it serves another network");
    if (ahead && join_is_useful(need, newest->height, newest->time_ms)) return fetch_checkpoint_or_header(c, offer, error);
    if (!need->pruned && offer->has_batch) return take_header(need, offer, c->found, error);
    if (ahead) return stale(need, newest->declared.sequence, newest->time_ms, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "it has no checkpoint that is newer than this log");
}

int join_fetch(const struct offer_source *source, const struct join_need *need, const char *path,
               struct join_found *found, struct dsdn_error *error)
{
    struct climb c = {.source = source, .need = need, .path = path, .found = found};
    struct offer *offer = malloc(sizeof *offer);
    *found = (struct join_found){.checkpoint = false};
    if (!offer) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a list of checkpoints");
    int rc = source->requests->read(source, offer, error);
    if (!rc) rc = choose(&c, offer, error);
    free(offer);
    return rc;
}
