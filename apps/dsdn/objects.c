/* objects.c: `dsdn list`, `dsdn delete` and `dsdn send`. */
#include "apps/dsdn/agent.h"

#include "apps/dsdn/files.h"
#include "apps/dsdn/language.h"
#include "apps/follower/reasons.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <stdlib.h>
#include <string.h>

static bool print_entry(void *self, const struct file_entry *e)
{
    char object[65], name[512];
    *(bool *)self = true;
    dsdn_hex_encode(e->object, 32, object);
    snprintf(name, sizeof name, "%s", e->name);
    printf("%s %llu %.*s%s\n", object, (unsigned long long)e->size, (int)dsdn_shown(name, strlen(name)), name,
           e->stored ? "" : spoken("  (not stored yet: upload it again, and it goes on)"));
    return true;
}

int command_list(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct dsdn_error other = DSDN_ERROR_INIT;
    bool any = false;
    (void)arguments;
    int rc = o->all ? get_names(o, error) : DSDN_OK, listed = files_each(o, print_entry, &any, rc ? &other : error);
    if (!rc && !listed && !any)
        fprintf(stderr, "%s\n",
                o->all ? spoken("the log has no file of this key")
                       : spoken("nothing was uploaded from here; `dsdn list --all` asks the log for files of this key"));
    return rc ? rc : listed;
}

/* ---- saying ---- */

int command_delete(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    uint8_t object[32];
    uint32_t row = 0;
    int rc = agent_open(&a, options, AGENT_WRITES, error);
    if (!rc) rc = agent_find(&a, arguments->items[0], object, &row, error);
    if (!rc && dsdn_object_at(follower_state(&a.follower), row)->deleted)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted before");
    struct dsdn_ev_delete_requested e = {.target = object, .kind = 0};
    if (!rc) rc = agent_say(&a, dsdn_EVENT_delete_requested, &e, error);
    if (!rc) rc = agent_settle(&a, a.nonce, error);
    if (!rc && !dsdn_object_at(follower_state(&a.follower), row)->deleted)
        rc = dsdn_fail(error, DSDN_E_AUTHORITY,
                       "the log rejected the deletion; `dsdn-replay inspect` says why");
    if (!rc) rc = files_put(options, object, NULL, error);
    if (!rc) puts(spoken("deleted: its nodes purge the bytes"));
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
