/* secrets.c: the secrets of a service.  They are one private file, apart from the bucket, so they can precede
 * the first deployment, and a rollback does not bring old ones back. */
#include "products/compute/client/deploy/service/data.h"

#include "products/compute/client/deploy/service/keep.h"
#include "products/compute/client/deploy/settings.h"
#include "products/storage/client/files/names.h"
#include "client/light.h"
#include "client/money/work_account.h"
#include "products/compute/guest/streams.h"

#include <sodium.h>

#define KIND "secrets"

enum { SEARCHED_LEN_MIN = 4 /* a shorter value is in most files by chance */ };

/* The values that a command replaces or deletes, each with a zero byte. */
struct old_values {
    uint8_t bytes[OWNED_SECRETS_MAX];
    size_t len;
};

static int take_bytes(void *self, const void *bytes, size_t len)
{
    struct dsdn_buffer *secrets = self;
    return secrets->len + len > OWNED_SECRETS_MAX ? DSDN_E_TOO_LARGE
                                                  : dsdn_buffer_add(secrets, bytes, len, NULL);
}

static int give_bytes(void *self, uint64_t offset, void *bytes, size_t len)
{
    memcpy(bytes, ((const struct dsdn_buffer *)self)->bytes + offset, len);
    return DSDN_OK;
}

/* An upload that was interrupted is no version. */
static int download(struct owned *s, const char *name, struct dsdn_error *error)
{
    struct dsdn_version *current = NULL;
    struct names names;
    int rc = client_names_open(&names, s->client, s->client->key.public_key, error);
    if (!rc) rc = client_names_current(&names, name, &current, error);
    bool exists = current != NULL;
    client_names_close(&names);
    const struct dsdn_get_options get = {
        .struct_size = sizeof get, .file = name, .write = take_bytes, .self = &s->secrets};
    return rc || !exists ? rc : dsdn_get_file(s->client, &get, NULL, error);
}

/* The buffer never moves, so that it can be wiped. */
int owned_read_secrets(struct owned *s, struct dsdn_error *error)
{
    char name[OWNED_FILE_CAP];
    s->secrets.len = 0;
    int rc = dsdn_buffer_reserve(&s->secrets, OWNED_SECRETS_MAX, error);
    if (rc || (rc = agent_begin_light(s->client, AGENT_READS, error))) return rc;
    rc = download(s, owned_file_name(s, KIND, name), error);
    if (!rc && s->secrets.len && s->secrets.bytes[s->secrets.len - 1])
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the file %s was not written by `dsdn secret`; delete it",
                       name);
    return agent_end_light(s->client, rc, error);
}

static int upload(struct owned *s, uint8_t object[32], struct dsdn_error *error)
{
    char name[OWNED_FILE_CAP];
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    const struct dsdn_put_options put = {.struct_size = sizeof put,
                                         .read = give_bytes,
                                         .self = &s->secrets,
                                         .size = s->secrets.len,
                                         .name = owned_file_name(s, KIND, name),
                                         .copies = client_work_copies(s->client, 0)};
    void (*progress)(void *self, const struct dsdn_progress *progress) = s->client->options.progress;
    s->client->options.progress = NULL;
    rc = dsdn_put_file(s->client, &put, object, error);
    s->client->options.progress = progress;
    return agent_end_light(s->client, rc, error);
}

int owned_write_secrets(struct owned *s, struct dsdn_error *error)
{
    uint8_t object[32] = {0};
    owned_remember_generation(s, 0);
    int rc = s->secrets.len ? upload(s, object, error) : DSDN_OK;
    return rc ? rc : owned_delete_files(s, KIND, object, NULL, error);
}

/* ---- changing ---- */

static void note_old_value(struct old_values *old, const char *value)
{
    const size_t len = strlen(value);
    if (len < SEARCHED_LEN_MIN || len >= sizeof old->bytes - old->len) return;
    memcpy(old->bytes + old->len, value, len + 1);
    old->len += len + 1;
}

static int apply(struct owned *s, const char *change, struct old_values *old, struct dsdn_error *error)
{
    size_t name_len = variable_name_len(change), at = 0;
    char *all = (char *)s->secrets.bytes;
    if (!name_len || (change[name_len] && change[name_len] != '='))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the name of a secret has only letters, digits and _, and does not begin with a digit");
    while (at < s->secrets.len && (strncmp(all + at, change, name_len) != 0 || all[at + name_len] != '='))
        at += strlen(all + at) + 1;
    size_t old_len = at < s->secrets.len ? strlen(all + at) + 1 : 0,
           new_len = change[name_len] ? strlen(change) + 1 : 0;
    if (!old_len && !new_len)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%s has no secret %.100s", s->name, change);
    if (new_len > DSDN_GUEST_CHUNK || s->secrets.len - old_len + new_len > OWNED_SECRETS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a secret has at most %u KiB, and all of a service %d KiB",
                         DSDN_GUEST_CHUNK >> 10, OWNED_SECRETS_MAX >> 10);
    if (old_len && strcmp(all + at, change) != 0) note_old_value(old, all + at + name_len + 1);
    memmove(all + at + new_len, all + at + old_len, s->secrets.len - at - old_len);
    memcpy(all + at, change, new_len);
    s->secrets.len = s->secrets.len - old_len + new_len;
    return DSDN_OK;
}

int services_change_secrets(struct dsdn *client, const struct deploy_options *options,
                            const struct word_list *changes, struct dsdn_error *error)
{
    struct owned s;
    int rc = owned_open_current(&s, client, options, error);
    struct old_values old = {.len = 0};
    bool restarts = s.listed.place_cnt && !options->force;
    if (!rc) rc = restarts ? owned_prepare(&s, error) : owned_read_secrets(&s, error);
    for (size_t i = 0; i < changes->cnt && !rc; i++) rc = apply(&s, changes->items[i], &old, error);
    if (!rc && !restarts) rc = owned_check_places(&s, OWNED_NEW_CONTENT, error);
    const bool is_valid = !rc;
    if (!rc) rc = restarts ? owned_restart(&s, OWNED_SECRETS, error) : owned_write_secrets(&s, error);
    if (!rc) owned_name_holders(&s, (struct dsdn_view){old.bytes, old.len});
    sodium_memzero(&old, sizeof old);
    if (!is_valid) return owned_close(&s, rc);
    if (!rc && restarts && (rc = owned_lock_out(&s, error))) return owned_close(&s, rc);
    if (rc == DSDN_E_INCOMPLETE && restarts)
        agent_warn(client, "%s",
                   TR(client, "the secrets are unchanged; --force stores them without trying them"));
    else if (!rc && restarts)
        agent_info(client, TR(client, "%s runs with the new secrets"), s.name);
    else if (!rc && s.deployed)
        agent_info(client, TR(client, "%s gets the new secrets when it is next deployed, started or renewed"),
                   s.name);
    else if (!rc)
        agent_warn(client,
                   TR(client, "there is no service named %s yet; it gets the secrets when it is deployed"),
                   s.name);
    return owned_close(&s, rc);
}

int services_list_secrets(struct dsdn *client, const struct deploy_options *options, struct word_list *names,
                          struct dsdn_error *error)
{
    struct owned s;
    int rc = owned_init(&s, client, options, error);
    if (!rc) rc = owned_read_secrets(&s, error);
    const char *all = (const char *)s.secrets.bytes;
    for (size_t at = 0; !rc && at < s.secrets.len; at += strlen(all + at) + 1)
        word_list_add(names, "%.*s", (int)variable_name_len(all + at), all + at);
    if (!rc && names->failed)
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the names of secrets");
    return owned_close(&s, rc);
}
