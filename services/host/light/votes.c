/* votes.c: whether the signed roots keep up with the log.
 *
 * The follower awaits one batch at a time: the newest that the servers had when the wait began.  So votes
 * that fall further and further behind count as missing too. */
#include "services/host/light/private.h"

enum { MISSING_MS = 12000, STEADY_BATCHES = 64 };

uint64_t light_unsigned_ms(const struct light *l)
{
    return l->awaited_ms ? clock_ticks() - l->awaited_ms : 0;
}

void votes_watch(struct light *l, uint64_t signed_cnt)
{
    const struct progress known = servers_progress(l);
    if (l->awaited > known.applied) l->awaited = known.applied; /* a rollback, or other servers */
    if (l->awaited_ms && signed_cnt >= l->awaited) l->awaited_ms = 0;
    if (!l->awaited_ms && signed_cnt < known.applied) {
        l->awaited = known.applied;
        l->awaited_ms = clock_ticks();
    }
    l->is_overdue = light_unsigned_ms(l) >= MISSING_MS;
    l->timely_cnt = l->is_overdue ? 0 : l->timely_cnt + (signed_cnt > l->signed_cnt);
    l->signed_cnt = signed_cnt;
}

/* Each return doubles the number, so that a validator that comes and goes causes few switches. */
bool votes_are_steady(const struct light *l)
{
    return l->timely_cnt >= (uint64_t)STEADY_BATCHES << l->returns;
}

bool light_votes_missing(const struct follower *f)
{
    return f->light && f->light->current && f->light->is_overdue && !f->light->doubt.code;
}

uint64_t light_known(const struct follower *f)
{
    return f->light ? servers_progress(f->light).applied : 0;
}

uint64_t light_known_at_start(const struct follower *f)
{
    const uint64_t known = light_known(f);
    return f->light && f->light->goal < known ? f->light->goal : known;
}

bool light_lacks(const struct follower *f, uint64_t batch_cnt)
{
    const struct light *l = f->light;
    return l && l->current && l->root.head.sequence < batch_cnt && l->root.head.sequence < light_known(f);
}

void light_step_aside(struct light *l)
{
    l->is_aside = true;
    l->current = l->declined = false;
    l->timely_cnt = 0;
}

bool light_is_aside(const struct follower *f)
{
    return light_aside(f) != NULL;
}

bool light_may_return(const struct follower *f)
{
    struct light *l = light_aside(f);
    if (!l) return false;
    writing_follow_log(l);
    votes_watch(l, servers_progress(l).signed_cnt);
    return votes_are_steady(l);
}
