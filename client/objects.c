/* objects.c: `dsdn delete` and `dsdn send`. */
#include "client/names.h"

#include "client/files.h"
#include "apps/dsdn/language.h"
#include "views/reasons.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <stdlib.h>
#include <string.h>

static int delete_object(struct agent *a, const uint8_t object[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_query_object(s, a->key.public_key, object);
    if (row != DSDN_NO_ROW && dsdn_object_at(s, row)->deleted) return dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted before");
    int rc = row == DSDN_NO_ROW ? DSDN_OK /* an upload that never reached the log */
                                : agent_do(a, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = object}, error);
    if (!rc) rc = files_put(a->options, object, NULL, error);
    if (!rc) puts(spoken("deleted: its nodes purge the bytes"));
    return rc;
}

static int delete_by_name(struct names *n, const char *name, struct dsdn_error *error)
{
    const struct dsdn_versions *all = &n->versions;
    uint8_t key[32];
    size_t cnt = 0, at_stake = 0; /* expired versions have nothing to lose */
    if (!dsdn_name_key(name, key)) return names_not_found(name, error);
    int rc = names_read_all(n, error);
    for (size_t i = 0; i < all->cnt; i++) {
        bool named = dsdn_version_has_name(&all->items[i], key);
        cnt += named;
        at_stake += named && all->items[i].state != DSDN_VERSION_EXPIRED;
    }
    if (rc || !cnt) return rc ? rc : names_not_found(name, error);
    if (at_stake > 1 && !n->agent->options->all) {
        rc = list_versions(all, key, stderr, error);
        return rc ? rc
                  : dsdn_fail(error, DSDN_E_USAGE,
                              "\"%.200s\" has the %zu versions above, and nothing was deleted; give one of these objects, or --all "
                              "to delete them all",
                              name, cnt);
    }
    /* Oldest first: an interruption must not make an older version the current one. */
    for (size_t i = all->cnt; i-- && !rc;)
        if (dsdn_version_has_name(&all->items[i], key)) rc = delete_object(n->agent, all->items[i].object, error);
    return rc;
}

int command_delete(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    struct names n = {.agent = NULL};
    const char *text = arguments->items[0];
    uint8_t object[32];
    int rc = agent_open(&a, options, AGENT_WRITES, error);
    if (!rc) rc = names_open(&n, &a, a.key.public_key, error);
    if (!rc && !names_is_object(&n, text, object))
        rc = delete_by_name(&n, text, error);
    else if (!rc && a.options->all)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--all deletes every version of a name, and this is one object");
    else if (!rc)
        rc = delete_object(&a, object, error);
    names_close(&n);
    agent_close(&a);
    return rc;
}

static int tell_refused(const struct agent *a, uint32_t events, struct dsdn_error *error)
{
    struct reason why = reason_of(a->unmet);
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the log refused %u of %u events: %s: %s%s%s", a->unmet_cnt, events,
                     why.code, why.meaning, why.advice ? "; " : "", why.advice ? why.advice : "");
}

int command_send(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue};
    uint8_t *text = NULL;
    size_t len;
    int rc = agent_open(&a, options, AGENT_WRITES, error);
    if (!rc)
        rc = dsdn_typed_read(&dsdn_io_system, arguments->items[0], DSDN_DRAFT_TEXT_MAX, &text, &len, error);
    if (!rc) {
        memcpy(draft.genesis, a.follower.genesis.hash, 32);
        memcpy(draft.author, a.key.public_key, 32);
        draft.nonce = agent_nonce(&a);
        rc = dsdn_draft_read(&draft, dsdn_head(follower_state(&a.follower))->version, text, len, error);
        if (rc) dsdn_error_at(error, arguments->items[0], DSDN_NO_OFFSET);
    }
    if (!rc) rc = agent_send(&a, &draft, error);
    if (!rc && a.unmet_cnt) rc = tell_refused(&a, draft.event_cnt, error);
    if (!rc) printf("in the log: %u events, nonce %llu\n", draft.event_cnt, (unsigned long long)draft.nonce);
    free(text);
    dsdn_draft_free(&draft);
    agent_close(&a);
    return rc;
}
