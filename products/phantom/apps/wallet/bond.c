/* bond.c: the commands `bond` and `unbond`. */
#include "products/phantom/apps/wallet/wallet.h"

#include "log/typed.h"
#include "products/phantom/node/home.h"
#include "products/phantom/node/peers.h"
#include "products/phantom/node/remote.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

/* Sets *found if the wallet holds the bond of the seat with this key. */
static int find_seat(struct wallet *w, const uint8_t key[32], struct wallet_seat *seat, bool *found, struct dsdn_error *error)
{
    struct wallet_seat *seats;
    size_t cnt, i = 0;
    int rc = wallet_seats(w, &seats, &cnt, error);
    while (!rc && i < cnt && !dsdn_equal32(seats[i].keys.seat, key)) i++;
    *found = !rc && i < cnt;
    if (*found) *seat = seats[i];
    free(seats);
    if (*found && seat->leaving) return dsdn_fail(error, DSDN_E_USAGE, "the bond of this seat is already unlocked");
    return rc;
}

/* The seats that can be drawn, and how many the draw needs to replace a committee (docs/formats/phantom-seats.md). */
struct staff {
    uint64_t seats, operators, operators_needed, seats_needed;
    bool serves; /* the seat that is left out is in a committee */
};

static const json_t *fetch_rows(struct wallet *w, struct phantom_fields *f, const char *path)
{
    if (!f->rc) f->rc = phantom_client_get(&w->node, path, f->error);
    return phantom_field_list(f, w->node.response.root, "rows", SIZE_MAX);
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Leaves out the seat `leaving`, which may be NULL.  Operators are counted only as far as they are needed.  False: the node does not tell. */
static bool count_staff(struct wallet *w, const uint8_t *leaving, struct staff *staff)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct phantom_fields f = {"unexpected response of the node", &ignored, 0};
    uint8_t key[32], operators[PHANTOM_SEATS_MAX][32];
    uint64_t shards = phantom_field_number(&f, json_array_get(fetch_rows(w, &f, "/shards/0/tables/ledger"), 0), "shards_open", PHANTOM_SHARDS_MAX);
    const json_t *profile = json_array_get(fetch_rows(w, &f, "/shards/0/tables/profile"), 0);
    uint64_t least = phantom_field_decimal(&f, profile, "seats_least", PHANTOM_SEATS_MAX);
    uint64_t hub_seats = phantom_field_decimal(&f, profile, "hub_seats", PHANTOM_SEATS_MAX);
    uint64_t seats = phantom_field_decimal(&f, profile, "seats", PHANTOM_SEATS_MAX);
    *staff = (struct staff){.operators_needed = smaller(least, hub_seats)};
    if (shards > 1 && seats) staff->seats_needed = (smaller(least, seats) * (hub_seats + seats * (shards - 1)) + seats - 1) / seats;

    const json_t *rows = fetch_rows(w, &f, "/seats");
    for (size_t i = 0; !f.rc && i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        phantom_field_hex(&f, row, "key", key, 32);
        if (leaving && dsdn_equal32(key, leaving)) {
            staff->serves = phantom_field_number(&f, row, "committees", UINT32_MAX) > 0;
            continue;
        }
        if (phantom_field_number(&f, row, "leaving", 1) || phantom_field_decimal(&f, row, "bond", PHANTOM_CAP_MAX) < w->bond) continue;
        staff->seats++;
        if (staff->operators == staff->operators_needed) continue;
        size_t first = 0;
        phantom_field_hex(&f, row, "operator_key", operators[staff->operators], 32);
        while (!dsdn_equal32(operators[first], operators[staff->operators])) first++;
        staff->operators += first == staff->operators;
    }
    return !f.rc;
}

static void warn_if_idle(struct wallet *w)
{
    struct staff staff;
    if (!count_staff(w, NULL, &staff) || staff.operators >= staff.operators_needed) return;
    fprintf(stderr,
            "Warning: no committee can form yet. It needs seats of %" PRIu64 " different operators (--operator), and the network has %" PRIu64
            ". This seat will not be drawn until more are bonded.\n",
            staff.operators_needed, staff.operators);
}

static void warn_if_locked(struct wallet *w, const uint8_t seat[32])
{
    struct staff staff;
    if (!count_staff(w, seat, &staff) || !staff.serves) return;
    if (staff.operators < staff.operators_needed)
        fprintf(stderr,
                "Warning: the bond stays locked until more seats are bonded. Replacing this seat's committee needs seats of %" PRIu64
                " different operators, and the network has %" PRIu64 " without it. Keep its node running.\n",
                staff.operators_needed, staff.operators);
    else if (staff.seats < staff.seats_needed)
        fprintf(stderr,
                "Warning: if this seat serves outside the hub, the bond stays locked until more seats are bonded. Replacing those committees needs %" PRIu64
                " seats, and the network has %" PRIu64 " without it. Keep its node running.\n",
                staff.seats_needed, staff.seats);
}

static void issue_key(struct wallet *w, enum phantom_chain chain, uint8_t key[32])
{
    struct phantom_address address;
    phantom_book_issue(&w->book, chain, PHANTOM_HUB, &address);
    memcpy(key, address.lock, 32);
}

/* A slashed bond is topped up under the keys and address that the seat already has. */
static int top_up(struct wallet *w, const struct wallet_seat *seat, struct phantom_draft *draft, struct dsdn_error *error)
{
    if (seat->bond >= w->bond) return dsdn_fail(error, DSDN_E_USAGE, "this seat already has its full bond");
    if (!dsdn_equal32(seat->keys.operator_key, draft->enrolment.operator_key))
        return dsdn_fail(error, DSDN_E_USAGE, "this seat was bonded with another --operator");
    if (!phantom_book_find(&w->book, seat->keys.payout_key))
        return dsdn_fail(error, DSDN_E_USAGE, "the payout key of this seat is not the wallet's");
    memcpy(draft->enrolment.bond_key, seat->keys.bond_key, 32);
    memcpy(draft->enrolment.payout_key, seat->keys.payout_key, 32);
    draft->amount = w->bond - seat->bond;
    return 0;
}

static bool read_peer_address(const char *dir, char *address, size_t cap)
{
    return phantom_home_read_line(dir, "address", address, cap) && address[0];
}

/* A directory without a genesis, such as a copy of the node's keys, names no network. */
static int check_node_network(const struct wallet *w, const char *dir, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    struct phantom_row_profile profile;
    char path[PATH_MAX];
    if (!phantom_home_has(dir, "genesis.json")) return 0;
    int rc =
        phantom_home_load_genesis(phantom_home_path(dir, "genesis.json", path), &genesis, &profile, error);
    if (rc) return rc;
    if (!dsdn_equal32(genesis.hash, w->book.network))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                       "the node in %s belongs to another network than the wallet", dir);
    dsdn_genesis_free(&genesis);
    return rc;
}

static int enrol(struct wallet *w, const char *dir, const struct phantom_home_keys *node, struct phantom_draft *draft,
                 struct dsdn_error *error)
{
    struct phantom_enrolment *e = &draft->enrolment;
    struct phantom_path operator_path = {.chain = PHANTOM_CHAIN_OPERATOR, .index = w->o->operator_index};
    struct wallet_seat seat;
    uint8_t point[33] = {0};
    char saved[PHANTOM_HOST_CAP];
    bool exists;
    phantom_keys_point(&w->keys, &operator_path, point);
    phantom_draft_add_path(draft, point + 1, &operator_path);
    memcpy(e->operator_key, point + 1, 32);
    memcpy(e->seat, node->seat.public_key, 32);
    memcpy(e->attest_key, node->attest.public_key, 32);

    int rc = find_seat(w, e->seat, &seat, &exists, error);
    if (!rc && exists) rc = top_up(w, &seat, draft, error);
    if (rc) return rc;
    if (!exists) {
        issue_key(w, PHANTOM_CHAIN_BOND, e->bond_key);
        issue_key(w, PHANTOM_CHAIN_PAYOUT, e->payout_key);
        draft->amount = w->bond;
        if (!w->o->address && !read_peer_address(dir, saved, sizeof saved))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "the node in %s has never run, or listens on all interfaces; give its peer address with --address", dir);
    }
    const char *address = w->o->address ? w->o->address : exists ? seat.keys.address : saved;
    if (!phantom_draft_set_seat_address(draft, address) || (!exists && !phantom_peers_address_valid(address)))
        return dsdn_fail(error, DSDN_E_USAGE, "a seat's address is HOST:PORT, in at most 128 printable ASCII characters");
    return 0;
}

static int sign_as_seat(const struct wallet *w, const struct phantom_home_keys *node, struct phantom_remote *remote,
                        struct phantom_enrolment *e, struct dsdn_error *error)
{
    const struct phantom_statement statement = phantom_enrolment_statement(w->book.network, e);
    uint8_t message[32];
    if (remote) return phantom_remote_sign(remote, &statement, e->seat_signature, error);
    phantom_enrolment_message(e, w->book.network, message);
    dsdn_sign(&node->seat, message, e->seat_signature);
    return 0;
}

int wallet_bond(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    /* Immature coins have no other use.  Mixing is the last resort, because all change is then immature. */
    static const unsigned ages[] = {WALLET_IMMATURE, WALLET_MATURE, WALLET_IMMATURE | WALLET_MATURE};
    static const struct wallet_source own = {.role = PHANTOM_ROLE_WALLET};
    struct phantom_draft draft = {.type = PHANTOM_TYPE_bond_locked};
    struct phantom_home_keys node;
    struct phantom_remote *remote;
    unsigned roles = 1u << PHANTOM_ROLE_WALLET | 1u << PHANTOM_ROLE_BOND;
    int rc = phantom_remote_open(arguments->items[0], NULL, w->book.network, &node, &remote, error);
    if (!rc && !w->o->draft) rc = wallet_unlock(w, roles, error);
    if (!rc) rc = wallet_sync(w, error);
    if (!rc) rc = wallet_settle(w, error);
    if (!rc) rc = check_node_network(w, arguments->items[0], error);
    if (!rc) rc = enrol(w, arguments->items[0], &node, &draft, error);
    if (!rc) rc = sign_as_seat(w, &node, remote, &draft.enrolment, error);
    phantom_remote_close(remote);
    sodium_memzero(&node, sizeof node);
    if (rc) return rc;

    rc = DSDN_E_AGAIN;
    for (size_t i = 0; rc == DSDN_E_AGAIN && i < sizeof ages / sizeof *ages; i++)
        rc = wallet_fund(w, &draft, &own, ages[i], false, error);
    if (rc) return rc;
    if (w->o->draft) return wallet_write_draft(w, &draft, w->o->draft, error);
    rc = wallet_send(w, &draft, error);
    if (!rc) warn_if_idle(w);
    struct wallet_result result = {.verb = "Bonded", .amount = draft.amount, .fee = phantom_draft_fee(&draft)};
    return rc ? rc : wallet_report(w, &draft, result, error);
}

static int exit_address(struct wallet *w, struct phantom_address *address, struct dsdn_error *error)
{
    if (!w->o->to) {
        phantom_book_issue(&w->book, PHANTOM_CHAIN_CHANGE, PHANTOM_HUB, address);
        return wallet_save(w, error);
    }
    int rc = phantom_address_parse(address, w->o->to, error);
    if (rc || (!address->silent && address->shard == PHANTOM_HUB)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "a bond can be paid only to an address in shard 0 that is not silent");
}

int wallet_unbond(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct phantom_draft draft = {.type = PHANTOM_TYPE_bond_unlocked, .output_cnt = 1};
    struct wallet_seat seat;
    bool exists = false;
    const char *key = arguments->items[0];
    int rc = dsdn_typed_hex("the seat key", key, strlen(key), draft.enrolment.seat, 32, error);
    if (!rc && !w->o->draft) rc = wallet_unlock(w, 1u << PHANTOM_ROLE_BOND, error);
    if (!rc) rc = wallet_sync(w, error);
    if (!rc) rc = wallet_settle(w, error);
    if (!rc) rc = find_seat(w, draft.enrolment.seat, &seat, &exists, error);
    if (rc) return rc;
    if (!exists) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the wallet has no bond for this seat; `balance` lists its seats");
    rc = exit_address(w, &draft.outputs[0].address, error);
    if (rc) return rc;

    memcpy(draft.genesis, w->book.network, 32);
    memcpy(draft.enrolment.bond_key, seat.keys.bond_key, 32);
    memcpy(draft.bond_id, seat.bond_id, 32);
    phantom_book_annotate(&w->book, &draft);
    warn_if_locked(w, draft.enrolment.seat);
    if (w->o->draft) return wallet_write_draft(w, &draft, w->o->draft, error);
    rc = wallet_send(w, &draft, error);
    return rc ? rc : wallet_report(w, &draft, (struct wallet_result){.verb = "Started unbonding", .amount = seat.bond}, error);
}
