#include "apps/host/leavers.h"

#include "client/wallet/plan.h"

#include <dirent.h>

static void add_leaver(struct host_wishes *w, const uint8_t key[32])
{
    if (!dsdn_zero32(key) && !hosts_is_leaver(w, key) && w->leaver_cnt < HOSTS_CAP)
        memcpy(w->leavers[w->leaver_cnt++], key, 32);
}

/* ---- by address ---- */

/* Anybody can register any address, so only members and the wallet's own validators are added.  True: any
 * coordinator but the successor's has registered there. */
static bool add_leavers_at(const struct invitee *successor, const char *address, struct host_wishes *w)
{
    const struct dsdn_state *s = organizer_state(successor->organizer);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    bool is_known = false;
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        if (!dsdn_table_live(nodes, row) || dsdn_node_at(s, row)->role == DSDN_NODE_ROLE_STORAGE) continue;
        const uint8_t *key = dsdn_node_at(s, row)->id;
        if (dsdn_equal32(key, successor->key) || !is_registered_at(successor->organizer, key, address))
            continue;
        is_known = true;
        if (hosts_delegated(s, w->wallet, key) || hosts_in_quorum(s, key)) add_leaver(w, key);
    }
    return is_known;
}

static int check_lost(struct organizer *g, const uint8_t lost[32], const char *address,
                      struct dsdn_error *error)
{
    char key[65];
    if (!validator_runs(g, lost)) return DSDN_OK;
    dsdn_hex_encode(lost, 32, key);
    return dsdn_fail(error, DSDN_E_EXISTS,
                     "a daemon is running at %s, so it is not lost; to replace it anyway, name it as %s",
                     address, key);
}

/* ---- the named one ---- */

/* Until a host has used the invitation, the choice can be corrected. */
static bool is_choice_fixed(const struct invitee *v)
{
    return v->is_invited && !dsdn_zero32(v->key) && !dsdn_zero32(v->lost);
}

static int refuse_other_choice(const struct invitee *v, struct dsdn_error *error)
{
    char key[65];
    dsdn_hex_encode(v->lost, 32, key);
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%.200s belongs to `replace %.16s`; finish that, or remove the file", v->path, key);
}

static int find_by_key(const struct invitee *v, const char *text, struct host_wishes *w,
                       struct dsdn_error *error)
{
    uint8_t key[32];
    int rc = wallet_find_validator(organizer_state(v->organizer), text, key, error);
    if (is_choice_fixed(v)) /* it may have left by now */
        return rc || dsdn_equal32(key, v->lost) ? DSDN_OK : refuse_other_choice(v, error);
    if (!rc) add_leaver(w, key);
    return rc;
}

static int find_by_address(const struct invitee *v, const char *text, struct host_wishes *w,
                           struct dsdn_error *error)
{
    char address[INVITATION_ADDRESS_CAP];
    int rc = read_address(text, address, error);
    if (rc) return rc;
    bool is_known = add_leavers_at(v, address, w);
    bool is_fixed = is_choice_fixed(v);
    if (is_fixed && w->leaver_cnt && !is_registered_at(v->organizer, v->lost, address))
        return refuse_other_choice(v, error);
    for (uint32_t i = 0; !rc && i < w->leaver_cnt; i++)
        if (!is_fixed || !dsdn_equal32(w->leavers[i], v->lost))
            rc = check_lost(v->organizer, w->leavers[i], address, error);
    if (is_known || is_fixed) return rc;
    if (!v->is_invited && strcasecmp(address, v->invitation.address) == 0)
        rc = check_lost(v->organizer, v->key, address, error);
    return rc ? rc
              : dsdn_fail(error, DSDN_E_USAGE,
                          "no validator is at %s; give a key from `dsdn validators`, and the new host",
                          address);
}

/* ---- earlier attempts ---- */

typedef void attempt_fn(struct invitee *attempt, struct host_wishes *w);

/* Visits the invitations that a host has used.  Those of storage nodes do not open. */
static void visit_attempts(struct organizer *g, attempt_fn *visit, struct host_wishes *w)
{
    char path[PATH_MAX];
    struct invitee v;
    DIR *dir = client_path(g->home, INVITATIONS, path, NULL) ? NULL : opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        if (!invitee_open(&v, g, entry->d_name, INVITED_VALIDATOR, NULL) && !dsdn_zero32(v.key)) visit(&v, w);
        invitee_close(&v);
    }
    if (dir) (void)closedir(dir);
}

/* Whichever of the two is named, the other one has lost its purpose too. */
static void inherit(struct invitee *attempt, struct host_wishes *w)
{
    bool has_lost = hosts_is_leaver(w, attempt->lost), has_successor = hosts_is_leaver(w, attempt->key);
    const uint8_t *other = has_lost ? attempt->key : attempt->lost;
    if (has_lost != has_successor && !dsdn_equal32(other, w->hosts->key) &&
        !validator_runs(attempt->organizer, other))
        add_leaver(w, other);
}

static void forget(struct invitee *attempt, struct host_wishes *w)
{
    if (hosts_is_leaver(w, attempt->key)) invitee_finish(attempt);
}

void leavers_forget(struct organizer *g, struct host_wishes *w)
{
    visit_attempts(g, forget, w);
}

/* ---- all of them ---- */

static int check_choice(const struct invitee *v, const char *lost, const struct host_wishes *w,
                        struct dsdn_error *error)
{
    const struct dsdn_state *s = organizer_state(v->organizer);
    if (hosts_is_leaver(w, v->key))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%s has the key that is to be replaced; stop it, remove %.200s if it exists, and use an empty --data",
            v->invitation.address, v->path);
    if (lost && !w->leaver_cnt && dsdn_zero32(v->key))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the validator at %.80s is already replaced, or is not this wallet's; `dsdn-host add` adds a host",
            lost);
    if (lost && !w->leaver_cnt) say("the validator at %.80s has already left, so it frees no place", lost);
    for (uint32_t i = 0; !v->is_invited && i < w->leaver_cnt; i++)
        if (hosts_in_quorum(s, v->key) && hosts_in_quorum(s, w->leavers[i]))
            return dsdn_fail(error, DSDN_E_EXISTS,
                             "a daemon is running at %s, and is already a member; name a new host or a spare",
                             v->invitation.address);
    return DSDN_OK;
}

int leavers_find(struct invitee *successor, const char *lost, struct host_wishes *w, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!lost && is_choice_fixed(successor)) return refuse_other_choice(successor, error);
    if (lost) {
        bool is_key = strlen(lost) >= 8 && !strpbrk(lost, ".:");
        rc = is_key ? find_by_key(successor, lost, w, error) : find_by_address(successor, lost, w, error);
    }
    if (rc) return rc;
    if (!is_choice_fixed(successor)) memcpy(successor->lost, w->leavers[0], 32);
    add_leaver(w, successor->lost);
    (void)add_leavers_at(successor, successor->invitation.address, w); /* one address has one host */
    for (uint32_t seen = 0; seen < w->leaver_cnt;) {
        seen = w->leaver_cnt;
        visit_attempts(successor->organizer, inherit, w);
    }
    return check_choice(successor, lost, w, error);
}
