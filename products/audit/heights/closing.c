#include "products/audit/heights/closing.h"

#include <assert.h>

static bool must_find_end(const struct closing *c)
{
    return c->to.kind == PLACE_TIME;
}

static int search_saved_log(struct closing *c, struct dsdn_follow *follow, uint64_t next,
                            struct dsdn_error *error)
{
    struct dsdn_source *log = NULL;
    uint64_t border = next;
    int rc = dsdn_store_source(dsdn_follow_store(follow), &log, error);
    if (!rc) rc = place_first_after(log, &c->to, next, &border, error);
    dsdn_source_close(log);
    if (!rc && border < next) c->end = border;
    return rc;
}

int closing_begin(struct closing *c, const struct input *in, struct dsdn_follow *follow,
                  struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(follow, &log);
    *c = (struct closing){.end = UINT64_MAX, .first = log.first, .settled = log.settled};
    if (!in->temporary) c->saved = finality_open(in->dir, log.settled);
    if (in->plan.from.kind == PLACE_HEIGHT && in->plan.from.number > dsdn_follow_want(follow))
        c->from_height = in->plan.from.number;
    if (in->plan.to.kind != PLACE_HEIGHT) c->to = in->plan.to; /* the source ends at a height by itself */
    if (c->to.kind == PLACE_SEQUENCE && c->to.number < UINT64_MAX) c->end = c->to.number + 1;
    return must_find_end(c) && log.next > log.first ? search_saved_log(c, follow, log.next, error) : DSDN_OK;
}

void closing_end(struct closing *c)
{
    finality_close(c->saved);
    *c = (struct closing){0};
}

void closing_event(struct closing *c, const struct dsdn_follow_event *e)
{
    if (!must_find_end(c) || e->sequence > c->end) return;
    if (e->kind == DSDN_FOLLOW_APPLIED && e->time_ms > c->to.number) c->end = e->sequence;
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK) c->end = UINT64_MAX;
}

void closing_height(struct closing *c, const struct dsdn_follow *follow, struct da_facts *facts)
{
    struct dsdn_follow_status now;
    if (c->from_height && dsdn_follow_want(follow) >= c->from_height) {
        dsdn_follow_status(follow, &now);
        facts->opened_next = now.next + 1;
        c->from_height = 0;
    }
    if ((!c->to.kind && !c->saved) || dsdn_follow_settled(follow) == c->settled) return;
    dsdn_follow_status(follow, &now);
    const struct finality f = {.first = c->settled,
                               .settled = now.settled,
                               .included = now.included,
                               .next = now.next,
                               .header = now.newest};
    finality_add(c->saved, &f);
    c->settled = now.settled;
    if (f.first >= c->end) return;
    c->last = f;
    c->alarmed = facts->alarm.code != DSDN_OK;
}

bool closing_is_done(const struct closing *c)
{
    return must_find_end(c) ? c->settled > c->end : c->settled >= c->end;
}

void closing_drop_cases(struct conduct *conduct, uint64_t height, uint64_t kept_below)
{
    size_t kept = 0;
    for (size_t i = 0; i < conduct->cnt; i++)
        if (conduct->list[i].seen_at <= height || conduct->list[i].sequence < kept_below)
            conduct->list[kept++] = conduct->list[i];
    conduct->cnt = kept;
}

bool closing_apply(struct closing *c, struct da_facts *da, struct conduct *conduct)
{
    const struct finality *f = &c->last;
    if (!closing_is_done(c) || c->end <= c->first) return true;
    if (!f->settled && !finality_find(c->saved, c->end - 1, &c->last)) return false;
    assert(f->first < c->end && c->end <= f->settled);
    if (da->next != c->end) memset(da->root, 0, 32);
    if (!c->alarmed) da->alarm = (struct dsdn_error)DSDN_ERROR_INIT;
    struct finality successor;
    if (must_find_end(c))
        da->closed_height =
            finality_find(c->saved, c->end, &successor) ? successor.header.height : da->complete;
    da->closed_end = c->end;
    da->complete = f->header.height;
    da->time_ms = f->header.time_ms;
    memcpy(da->hash, f->header.hash, 32);
    da->next = f->next;
    da->included = f->included;
    da->settled = f->settled;
    closing_drop_cases(conduct, da->complete, 0);
    return true;
}
