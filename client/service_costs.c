#include "client/service_costs.h"

#include "client/light.h"
#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/rules.h"
#include "sinks/files/renewal.h"
#include "sinks/service/description.h"
#include "statemachine/clock.h"
#include "statemachine/partial.h"

#include <dirent.h>
#include <sys/param.h>

/* ---- the leases of /data ---- */

void client_service_labels(const struct dsdn *a, void (*each)(void *self, const char *label), void *self)
{
    char folder[AGENT_PATH_LEN], own[17];
    DIR *notes = a->options.home && !client_path(a->options.home, CLIENT_SERVICE_NOTES, folder, NULL)
                     ? opendir(folder)
                     : NULL;
    if (!notes) return;
    dsdn_hex_encode(a->key.public_key, 8, own);
    for (struct dirent *entry; (entry = readdir(notes));) {
        char *rest = entry->d_name;
        const char *key = strsep(&rest, ":"), *label = strsep(&rest, ":");
        if (rest && strcmp(rest, "note") == 0 && strcmp(key, own) == 0) each(self, label);
    }
    closedir(notes);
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

static bool can_renew(const struct dsdn *a)
{
    return dsdn_state_rule(follower_state(&a->follower), contracts_can_renew);
}

void client_service_leases(const struct dsdn *a,
                           void (*each)(void *self, uint32_t number, const uint8_t owner[32]), void *self)
{
    if (can_renew(a)) client_service_labels(a, visit_leases, &(struct lease_visitor){a, each, self});
}

/* ---- the contracts of nodes ---- */

int client_services_fetch(struct dsdn *a, struct dsdn_error *error)
{
    if (!can_renew(a) || dsdn_table_is_empty(&follower_state(&a->follower)->tables[dsdn_TABLE_renewal]))
        return DSDN_OK;
    if (light_try_table(&a->follower, dsdn_TABLE_renewal, NULL) == DSDN_E_TOO_LARGE)
        return agent_need_log(a, error);
    (void)dsdn_table_whole(follower_state(&a->follower), dsdn_TABLE_renewal);
    return light_check(&a->follower, error);
}

static void note_label(void *has_any, const char *label)
{
    (void)label;
    *(bool *)has_any = true;
}

/* `row` starts at 0.  NULL: there are no more. */
static const struct dsdn_row_renewal *next_renewal(const struct dsdn *a, const uint8_t account[32],
                                                   uint32_t *row)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *renewals = &s->tables[dsdn_TABLE_renewal];
    bool has_notes = false;
    if (!*row && renewals->partial) client_service_labels(a, note_label, &has_notes);
    if (has_notes) (void)light_try_table(&a->follower, dsdn_TABLE_renewal, NULL);
    for (; *row < renewals->row_end; ++*row)
        if (dsdn_table_live(renewals, *row) && dsdn_equal32(dsdn_renewal_at(s, *row)->buyer, account))
            return dsdn_renewal_at(s, (*row)++);
    return NULL;
}

/* A node that has yet to be found may ask for the highest price. */
static uint64_t cost_of(const struct dsdn_row_renewal *r, uint64_t hours)
{
    return dsdn_capped_mul(dsdn_zero32(r->contract) ? r->price : MIN(r->asked, r->price), r->slots * hours);
}

bool client_service_charges(const struct dsdn *a, const uint8_t account[32], struct dsdn_buffer *charges)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = 0;
    for (const struct dsdn_row_renewal *r; (r = next_renewal(a, account, &row));) {
        const struct dsdn_row_contract *k = dsdn_contract_running(s, r->contract);
        const struct dsdn_rent_charge charge = {
            .amount = cost_of(r, r->hours),
            .first_ms = k ? dsdn_clock_wall(s, dsdn_contract_ends(k) - k->window_ms) : 0,
            .period_ms = r->hours * dsdn_whole(DSDN_SETTING(s, contract_hour_ms))};
        if (dsdn_buffer_add(charges, (const uint8_t *)&charge, sizeof charge, NULL)) return false;
    }
    return true;
}

uint64_t client_services_per_month(const struct dsdn *a)
{
    uint64_t sum = 0;
    uint32_t row = 0;
    for (const struct dsdn_row_renewal *r; (r = next_renewal(a, a->key.public_key, &row));)
        sum = dsdn_capped_add(sum, cost_of(r, DSDN_BOOK_HOURS_MAX));
    return sum;
}
