/* resume.c: finds the place in the log at which a stream continues. */
#include "services/mirror/publisher.h"

#include <stdio.h>

enum { AHEAD_MAX = 1000 }; /* batches by which a stream may be ahead of the log and still be searched for a fork */

static const char NEW_STREAM[] = "publish to a new stream with --stream";

/* Where the stream is known to be. */
struct found {
    struct nats_position at;
    bool bookmark;  /* `at` comes from there, so its link leads nowhere */
    bool abandoned; /* the messages after `at` are, or may be, of another branch */
};

/* ---- the bookmark: "idle ID", "settled ID" or "unsettled ID" ---- */

int publisher_mark(struct publisher *p, bool sending, struct dsdn_error *error)
{
    char id[NATS_ID_CAP], text[NATS_BOOKMARK_CAP];
    struct nats_position mark = p->at;
    mark.kind = p->at.link ? NATS_START : NATS_STATE_ROW;
    mark.index = p->at.link ? p->at.link - 1 : 0;
    mark.link = 0;
    mark.next = p->link_next;
    memcpy(mark.hash, p->link_hash, NATS_HASH_LEN);
    nats_position_write(&mark, id);
    (void)snprintf(text, sizeof text, "%s %s", !sending ? "idle" : p->unsettled ? "unsettled" : "settled", id);
    p->sending = sending;
    return nats_bookmark_write(&p->stream, text, error);
}

static int read_bookmark(struct publisher *p, struct found *f, struct dsdn_error *error)
{
    char text[NATS_BOOKMARK_CAP];
    int rc = nats_bookmark_read(&p->stream, text, error);
    if (rc) return rc;
    const char *space = strchr(text, ' ');
    f->bookmark = true;
    if (space && nats_position_read(space + 1, &f->at)) {
        uint64_t marked = nats_position_sequence(&f->at);
        f->abandoned = marked < p->stream.last && *text == 'u';
        if (marked == p->stream.last || (marked < p->stream.last && *text != 'i')) return DSDN_OK;
    }
    p->stream.advice = NEW_STREAM;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the last message of the stream %s was removed, and no bookmark accounts for it",
                     p->stream.options.name);
}

/* ---- comparing the stream with the log ---- */

static int read_position(struct publisher *p, uint64_t sequence, struct nats_position *at, struct dsdn_error *error)
{
    char id[NATS_ID_CAP];
    int rc = nats_stream_id(&p->stream, sequence, id, error);
    if (rc || (nats_position_read(id, at) && nats_position_sequence(at) == sequence)) return rc;
    p->stream.advice = NEW_STREAM;
    return dsdn_fail(error, DSDN_E_FORMAT, "message %llu of the stream %s was not published by this version of dsdn-mirror",
                     (unsigned long long)sequence, p->stream.options.name);
}

static int go_back(struct publisher *p, struct found *f, struct dsdn_error *error)
{
    int rc = f->bookmark || !f->at.link ? DSDN_E_NOT_FOUND : read_position(p, f->at.link, &f->at, error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    p->stream.advice = NEW_STREAM;
    return dsdn_fail(error, DSDN_E_CHAIN, "the stream %s is on another branch, and no longer holds the batch before the fork",
                     p->stream.options.name);
}

/* Follows the links back until the stream agrees with the log. */
static int find_common(struct publisher *p, struct found *f, struct dsdn_error *error)
{
    const char *name = p->stream.options.name;
    const unsigned long long reached = f->at.next;
    uint64_t first, end;
    uint8_t hash[32];
    int rc = DSDN_OK;
    feed_span(&p->feed, &first, &end);
    while (!rc && p->unsettled && f->at.next > end && f->at.next - end <= AHEAD_MAX) rc = go_back(p, f, error);
    if (rc && rc != DSDN_E_CHAIN) return rc;
    while (f->at.next <= end) {
        uint64_t needed = f->at.next - (f->at.kind == NATS_CHANGE);
        if (needed < first) {
            p->stream.advice = "publish the missing batches from a longer log with --log and --once, or use a new --stream";
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the stream %s needs batch %llu, but the log begins at batch %llu", name,
                             (unsigned long long)needed, (unsigned long long)first);
        }
        if (first && first == end) /* no batch names its predecessor yet */
            return p->stream.advice = "wait", dsdn_fail(error, DSDN_E_AGAIN, "the log has no batches yet");
        if ((rc = feed_hash(&p->feed, f->at.next, hash, error))) return p->stream.advice = NULL, rc;
        if (memcmp(hash, f->at.hash, NATS_HASH_LEN) == 0) break;
        f->abandoned = true;
        if (!p->unsettled) break;
        if ((rc = go_back(p, f, error))) return rc;
    }
    if (f->abandoned && !p->unsettled) {
        p->stream.advice = "check that this is the right log; then use --unsettled, which publishes a rollback";
        return dsdn_fail(error, DSDN_E_CHAIN, "the stream %s ends with batches that are not known to be in the log", name);
    }
    if (f->at.next <= end && (f->abandoned || reached <= end)) return DSDN_OK;
    p->stream.advice = "wait until the log has caught up";
    return dsdn_fail(error, DSDN_E_AGAIN, "the stream %s is at batch %llu, ahead of the log at batch %llu", name, reached,
                     (unsigned long long)end);
}

static int find(struct publisher *p, struct found *f, struct dsdn_error *error)
{
    uint64_t end;
    if (!p->stream.last) {
        f->at.kind = NATS_STATE_ROW;
        feed_span(&p->feed, &f->at.next, &end);
        return DSDN_OK;
    }
    int rc = read_position(p, p->stream.last, &f->at, error);
    if (rc == DSDN_E_NOT_FOUND) rc = read_bookmark(p, f, error);
    if (rc) return rc;
    if (memcmp(f->at.genesis, p->feed.genesis.hash, NATS_GENESIS_LEN) != 0) {
        p->stream.advice = NULL;
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the stream %s holds another network: choose another one with --stream",
                         p->stream.options.name);
    }
    if (f->at.kind == NATS_STATE_ROW) f->abandoned = false; /* the initial state cannot be rolled back, and is bookmarked at its end */
    return find_common(p, f, error);
}

int publisher_resume(struct publisher *p, struct dsdn_error *error)
{
    struct found f = {.bookmark = false};
    int rc = nats_stream_open(&p->stream, error);
    if (rc) return rc;
    p->counts.connections++;
    if (p->stream.last < p->acknowledged) p->lost = p->acknowledged - p->stream.last;
    p->acknowledged = p->stream.last;
    p->stream.advice = NULL;
    rc = feed_reopen(&p->feed, p->path, p->store, p->other, p->stopped, error);
    if (!rc) rc = find(p, &f, error);
    if (rc) return rc;
    bool partial = f.at.kind == NATS_CHANGE || f.at.kind == NATS_STATE_ROW;
    p->at = (struct nats_position){.kind = f.at.kind == NATS_STATE_ROW ? NATS_STATE_ROW : f.abandoned ? NATS_ROLLBACK : NATS_CHANGE,
                                   .link = partial ? f.at.link : nats_position_sequence(&f.at)};
    memcpy(p->at.genesis, p->feed.genesis.hash, NATS_GENESIS_LEN);
    p->stream.advice = NULL;
    p->link_next = f.at.next - (f.at.kind == NATS_CHANGE);
    if ((rc = feed_reach(&p->feed, p->link_next, error))) return rc;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->feed.engine));
    memcpy(p->link_hash, head->sequence ? head->batch_hash : head->genesis, NATS_HASH_LEN);
    return DSDN_OK;
}
