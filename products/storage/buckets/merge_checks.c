/* merge_checks.c: has the holders of several packs and volumes checked, a few at a time. */
#include "products/storage/buckets/merge_private.h"

#include <stdlib.h>

static void start_next(struct bucket *b, struct checks *c, struct remote_check *check)
{
    const struct bucket_remote *remote = b->space->options.remote;
    *check = (struct remote_check){.bucket = b->id, .code = DSDN_E_AGAIN};
    if (c->packs.cnt)
        check->pack = c->packs.ids[--c->packs.cnt];
    else
        check->volume = c->volumes.ids[--c->volumes.cnt];
    remote->check(remote->self, check);
    b->space->upkeep_work++;
}

static bool note_result(struct bucket *b, struct checks *c, struct remote_check *check)
{
    bool noted = !check->code || pack_set_add(&c->failed, check->volume);
    if (check->code) c->why = check->error;
    if (!check->code && check->volume) (void)pack_set_add(&b->merging.checked, check->volume);
    *check = (struct remote_check){.code = DSDN_OK};
    return noted;
}

int checks_step(struct bucket *b, struct checks *c, struct dsdn_error *error)
{
    bool waits = false;
    for (struct remote_check *check = c->running; check < c->running + CHECKS_AT_ONCE; check++) {
        while (check->code != DSDN_E_AGAIN) {
            if (!note_result(b, c, check)) return merge_fail_memory(error);
            while (c->volumes.cnt && pack_set_has(&b->merging.checked, c->volumes.ids[c->volumes.cnt - 1])) c->volumes.cnt--;
            if (!c->packs.cnt && !c->volumes.cnt) break;
            start_next(b, c, check);
        }
        waits |= check->code == DSDN_E_AGAIN;
    }
    return waits ? dsdn_fail(error, DSDN_E_AGAIN, "checking the nodes that hold the volumes") : DSDN_OK;
}

void checks_reset(struct bucket *b, struct checks *c)
{
    const struct bucket_remote *remote = b->space->options.remote;
    for (size_t i = 0; i < CHECKS_AT_ONCE; i++)
        if (c->running[i].code == DSDN_E_AGAIN) remote->cancel_check(remote->self, &c->running[i]);
    free(c->packs.ids);
    free(c->volumes.ids);
    free(c->failed.ids);
    memset(c, 0, sizeof *c);
}
