#include "client/money/service_costs.h"

#include "client/light.h"
#include "services/host/light_paid.h"
#include "products/storage/remote/payer.h"
#include "products/storage/files/renewal.h"
#include "products/compute/service/description.h"
#include "statemachine/partial.h"

#include <dirent.h>
#include <errno.h>
#include <sys/param.h>

/* ---- the leases of /data ---- */

void client_service_labels(const struct dsdn *a, void (*each)(void *self, const char *label), void *self)
{
    char folder[AGENT_PATH_LEN], own[17];
    if (!a->options.home || client_path(a->options.home, CLIENT_SERVICE_NOTES, folder, NULL)) return;
    DIR *notes = opendir(folder);
    if (!notes && errno == ENOENT) return;
    int cause = notes ? 0 : errno;
    dsdn_hex_encode(a->key.public_key, 8, own);
    for (struct dirent *entry; notes && (errno = 0, entry = readdir(notes), cause = errno, entry);) {
        char *rest = entry->d_name;
        const char *key = strsep(&rest, ":"), *label = strsep(&rest, ":");
        if (rest && strcmp(rest, "note") == 0 && strcmp(key, own) == 0) each(self, label);
    }
    if (notes) closedir(notes);
    if (cause)
        agent_warn(a, "warning: the rent of services is left out, because %s cannot be read: %s", folder,
                   strerror(cause));
}

void client_service_key(const struct dsdn *a, const char *label, uint32_t number, struct dsdn_sign_key *key)
{
    char name[NAME_MAX + sizeof "/4294967295"];
    (void)snprintf(name, sizeof name, "%s/%u", label, (unsigned)number);
    service_data_key(&a->key, number ? name : label, key);
}

struct lease_visitor {
    const struct dsdn *client;
    void (*each)(void *self, uint32_t number, const uint8_t owner[32]);
    void *self;
};

static void visit_leases(void *self, const char *label)
{
    const struct lease_visitor *v = self;
    const struct dsdn_state *s = follower_state(&v->client->follower);
    struct dsdn_sign_key key;
    if (strlen(label) > SERVICE_NAME_MAX) return;
    for (uint32_t number = 0;; number++) {
        client_service_key(v->client, label, number, &key);
        uint32_t row = dsdn_lease_find(s, key.public_key);
        if (row == DSDN_NO_ROW) break;
        if (dsdn_equal32(dsdn_lease_at(s, row)->payer, v->client->key.public_key))
            v->each(v->self, number, key.public_key);
    }
    dsdn_sign_wipe(&key);
}

void client_service_leases(const struct dsdn *a,
                           void (*each)(void *self, uint32_t number, const uint8_t owner[32]), void *self)
{
    client_service_labels(a, visit_leases, &(struct lease_visitor){a, each, self});
}

/* ---- the contracts of nodes ---- */

int client_services_fetch(struct dsdn *a, struct dsdn_error *error)
{
    if (dsdn_table_is_empty(&follower_state(&a->follower)->tables[dsdn_TABLE_renewal])) return DSDN_OK;
    const struct dsdn_rent_view view = payer_rent_view(&a->follower, a->key.public_key);
    const struct dsdn_renewal own = dsdn_renewal_of(&view);
    if (light_try_paid(&a->follower, own.on ? own.payer : view.owner)) return DSDN_OK;
    if (light_try_table(&a->follower, dsdn_TABLE_renewal, NULL) == DSDN_E_TOO_LARGE)
        return agent_need_log(a, error);
    (void)dsdn_table_whole(follower_state(&a->follower), dsdn_TABLE_renewal);
    return light_check(&a->follower, error);
}
