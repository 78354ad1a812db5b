/* owners.c: an owner who pays ahead and two who pay as little and as late as they can, and what their storage costs them. */
#include "tests/simulator/players/players.h"

#include "roles/storage/queries.h"

#include <stdio.h>

enum { FILES_MAX = 30, FILE_BYTES = 1500, VISITS = 12, COPIES = 3 };
enum { PAYS_AHEAD, WITHDRAWS, IN_ARREARS };

static const char *const names[OWNERS] = {"honest", "withdraws, never pays", "lives in arrears"};

static struct owner {
    struct user *user;
    struct test_file files[FILES_MAX];
    uint32_t file_cnt, payments;
    uint64_t paid, withdrawn;
    uint64_t stored_ms, arrears_ms;
    double value; /* of the storage that it got, at the list price */
} owners[OWNERS];

static uint64_t visit_every_ms, visit_ms;

static struct dsdn_lease_now lease_of(const struct owner *o)
{
    struct dsdn_lease_now lease;
    dsdn_rent_lease(players_state(), o->user->key.public_key, dsdn_head(players_state())->time_ms, &lease);
    return lease;
}

/* ---- actions; the argument is the owner ---- */

static int put_all(struct dsdn *client, void *owner, struct dsdn_error *error)
{
    struct owner *o = owner;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < o->file_cnt; i++) rc = action_put(client, &o->files[i], error);
    if (!rc) rc = dsdn_set_renewal(client, false, error); /* each pays in its own way */
    return rc;
}

static int get_all(struct dsdn *client, void *owner, struct dsdn_error *error)
{
    struct owner *o = owner;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < o->file_cnt; i++) rc = action_get(client, &o->files[i], error);
    return rc;
}

static int renew(struct dsdn *client, void *owner, struct dsdn_error *error)
{
    struct owner *o = owner;
    uint64_t paid = 0;
    int rc = dsdn_renew_rent(client, NULL, 0, 0, &paid, error);
    o->paid += paid;
    o->payments += paid != 0;
    return rc;
}

static int withdraw_all(struct dsdn *client, void *owner, struct dsdn_error *error)
{
    (void)owner;
    return dsdn_withdraw_rent(client, 0, error);
}

/* Just enough to leave arrears, which starts a new grace period. */
static int pay_debt(struct dsdn *client, void *owner, struct dsdn_error *error)
{
    struct owner *o = owner;
    uint64_t amount = lease_of(o).debt + dsdn_rent_cost(players_state(), lease_of(o).bytes, 15 * 60);
    o->paid += amount;
    o->payments++;
    return dsdn_pay_rent(client, NULL, amount, error);
}

/* ---- the run ---- */

void owners_begin(uint64_t span_ms)
{
    visit_ms = visit_every_ms = span_ms / VISITS;
    for (uint32_t i = 0; i < OWNERS; i++) {
        struct owner *o = &owners[i];
        *o = (struct owner){.user = network.users[i], .file_cnt = i == PAYS_AHEAD ? FILES_MAX : FILES_MAX / 3, .payments = 1};
        for (uint32_t f = 0; f < o->file_cnt; f++) {
            o->files[f] = (struct test_file){.seed = sim_random(UINT64_MAX), .size = FILE_BYTES};
            (void)snprintf(o->files[f].name, sizeof o->files[f].name, "file-%u", f);
        }
        USER_DOES(o->user, put_all, o);
        sim_run(10 * SECOND);
        o->paid = lease_of(o).funds; /* no node has collected yet */
        if (i == PAYS_AHEAD) continue;
        USER_DOES(o->user, withdraw_all, o);
        sim_run(10 * SECOND);
        o->withdrawn = o->paid - lease_of(o).funds;
        SIM_CHECK(o->withdrawn, "%s withdrew nothing", names[i]);
    }
}

static void count_value(const uint8_t owner[32], const struct dsdn_row_node *node, double rent)
{
    (void)node;
    for (struct owner *o = owners; o < owners + OWNERS; o++)
        if (dsdn_equal32(o->user->key.public_key, owner)) o->value += rent;
}

void owners_step(uint64_t step_ms)
{
    const struct dsdn_state *s = players_state();
    struct owner *late = &owners[IN_ARREARS];
    players_visit_replicas(step_ms, count_value);
    for (struct owner *o = owners; o < owners + OWNERS; o++) {
        o->stored_ms += lease_of(o).over ? 0 : step_ms;
        o->arrears_ms += lease_of(o).debt && !lease_of(o).over ? step_ms : 0;
    }
    if (lease_of(late).deletion_ms < dsdn_head(s)->time_ms + HOUR) USER_DOES(late->user, pay_debt, late);
    if (sim.now_ms < visit_ms) return;
    visit_ms += visit_every_ms;
    USER_DOES(owners[PAYS_AHEAD].user, renew, &owners[PAYS_AHEAD]);
    USER_DOES(owners[PAYS_AHEAD].user, get_all, &owners[PAYS_AHEAD]);
}

void owners_read(void)
{
    USER_DOES(owners[PAYS_AHEAD].user, get_all, &owners[PAYS_AHEAD]);
    USER_DOES(owners[IN_ARREARS].user, get_all, &owners[IN_ARREARS]);
}

/* ---- the result ---- */

static double price_of(const struct owner *o)
{
    return (double)(o->paid - o->withdrawn - lease_of(o).left) / o->value;
}

/* The value is sampled every ten minutes, which limits the precision. */
static void check_price(const struct owner *o, const char *name)
{
    SIM_CHECK(price_of(o) > 0.98, "\"%s\" got storage too far below the list price", name);
}

static void check_all_copies(void)
{
    const struct dsdn_state *s = players_state();
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row) && !dsdn_chunk_to_go(s, row))
            SIM_CHECK(dsdn_chunk_at(s, row)->live_cnt == COPIES, "a paid chunk has %u copies", dsdn_chunk_at(s, row)->live_cnt);
}

void owners_report(void)
{
    printf("%-26s %9s %11s %9s %13s %12s %12s\n", "owner", "rent paid", "list price", "payments", "days stored", "in arrears", "vs. list");
    for (uint32_t i = 0; i < OWNERS; i++) {
        const struct owner *o = &owners[i];
        printf("%-26s %9.0f %11.0f %9u %13.1f %12.1f %10.2f %%\n", names[i], price_of(o) * o->value, o->value, o->payments,
               (double)o->stored_ms / (double)DAY, (double)o->arrears_ms / (double)DAY, 100 * price_of(o));
    }
    for (uint32_t i = 0; i < OWNERS; i++) check_price(&owners[i], names[i]);
    SIM_CHECK(price_of(&owners[PAYS_AHEAD]) < 1.02, "the honest owner paid more than the list price");
    SIM_CHECK(lease_of(&owners[WITHDRAWS]).over && !lease_of(&owners[WITHDRAWS]).bytes, "unpaid files are still stored");
    SIM_CHECK(owners[IN_ARREARS].arrears_ms > owners[IN_ARREARS].stored_ms * 3 / 4, "the late owner was not late");
    check_all_copies();
}
