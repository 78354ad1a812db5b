/* names.c: finds the object that a command's argument refers to. */
#include "apps/dsdn/agent.h"

#include "apps/dsdn/files.h"

#include "log/typed.h"
#include "roles/storage/queries.h"

#include <string.h>

static bool deleted(const struct agent *a, const uint8_t object[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_query_object(s, a->key.public_key, object);
    return row != DSDN_NO_ROW && dsdn_object_at(s, row)->deleted;
}

/* The newest of a name that is still there. */
struct named {
    const struct agent *agent;
    const char *name;
    uint8_t *object;
    bool found;
};

static bool match(void *self, const struct file_entry *e)
{
    struct named *n = self;
    if (strcmp(e->name, n->name) != 0 || (n->found && deleted(n->agent, e->object))) return true;
    memcpy(n->object, e->object, 32);
    return n->found = true;
}

int agent_object(const struct agent *a, const char *text, uint8_t object[32], struct dsdn_error *error)
{
    struct named named = {.agent = a, .name = text, .object = object};
    if (strlen(text) == 64 && dsdn_hex_decode(text, 32, object)) return DSDN_OK;
    int rc = files_each(a->options, match, &named, error);
    if (rc || named.found) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "\"%.200s\" is neither an object, 64 hex digits, nor the name of a file uploaded from "
                     "here; `dsdn list` has those",
                     text);
}

int agent_owner(const struct agent *a, uint8_t owner[32], struct dsdn_error *error)
{
    const char *text = a->options->owner;
    memcpy(owner, a->key.public_key, 32);
    return text ? dsdn_typed_hex("--owner, a public key,", text, strlen(text), owner, 32, error) : DSDN_OK;
}

int agent_find(const struct agent *a, const char *text, uint8_t object[32], uint32_t *row, struct dsdn_error *error)
{
    uint8_t owner[32];
    int rc = agent_owner(a, owner, error);
    if (!rc) rc = agent_object(a, text, object, error);
    if (rc) return rc;
    *row = dsdn_query_object(follower_state(&a->follower), owner, object);
    if (*row != DSDN_NO_ROW) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "the log has no such object of this owner; an interrupted upload goes on when it is given again");
}
