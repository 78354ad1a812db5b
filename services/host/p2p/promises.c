#include "services/host/p2p/promises.h"

#include "roles/committee/queries.h"
#include "services/host/follower.h"

static bool may_sign(void *self, const struct promise *promise)
{
    const struct dsdn_state *s = p2p_state(self);
    const struct dsdn_header *h = &promise->header;
    if (!s) return false;
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    bool current = h->committee_epoch == head->authority_epoch && dsdn_equal32(h->publisher, head->authority);
    bool next = h->committee_epoch == head->next_epoch && dsdn_equal32(h->publisher, head->next_authority) && h->time_ms >= head->next_from;
    return (current || next) && (dsdn_equal32(promise->signer, h->publisher) || dsdn_committee_seated(s, h->committee_epoch, promise->signer));
}

static void discredited(void *self, const struct promise *promise)
{
    const struct p2p *p = self;
    char key[65];
    dsdn_hex_encode(promise->signer, 32, key);
    dsdn_line(p->lines, DSDN_WARN, "peers", "coordinator %s promised a false body for batch %llu; its promises are ignored for 24 hours", key,
              (unsigned long long)promise->header.sequence);
}

void p2p_update_soft(struct p2p *p, const struct follower *f)
{
    const struct dsdn_state *s = follower_state(f);
    struct dsdn_follow_status log;
    dsdn_follow_status(f->follow, &log);
    struct soft_head head = {.next = dsdn_head(s)->sequence,
                             .height = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete,
                             .origin_lag_max = (uint64_t)DSDN_SETTING(s, origin_lag_max),
                             .batch_max = (uint64_t)DSDN_SETTING(s, batch_max)};
    memcpy(head.genesis, dsdn_head(s)->genesis, 32);
    memcpy(head.hash, dsdn_head(s)->batch_hash, 32);
    soft_update(p->soft, &head);
}

static int open_part(struct p2p *p, struct dsdn_error *error)
{
    return soft_open(p->swarm, p->gossip, &(struct soft_options){may_sign, discredited, p, p->guests}, &p->soft, error);
}

static void close_part(struct p2p *p)
{
    soft_close(p->soft);
    p->soft = NULL;
}

const struct p2p_part promises_part = {open_part, close_part};
