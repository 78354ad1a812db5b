/* network_hosts.c: compares what the hosts can do with what the log expects of them. */
#include "views/network/network.h"

#include "roles/duty/queries.h"

#include <assert.h>
#include <inttypes.h>

/* One key can be listed in several roles, each of which may be a program of its own. */
static bool is_asked_for(enum member_role role, enum dsdn_ability ability)
{
    bool validates = ability == DSDN_SIGNS_ROOTS || ability == DSDN_CERTIFIES;
    return role != MEMBER_COORDINATOR || !validates;
}

enum dsdn_presence network_view_can(const struct network_view *v, const uint8_t key[32],
                                    enum dsdn_ability ability)
{
    bool is_silent = false;
    for (enum member_role role = 0; role < MEMBER_NODE; role++) {
        const struct network_member *m = network_view_find(v, role, key);
        if (!m) continue;
        if (m->able.can[ability] != DSDN_UNCHECKED) return m->able.can[ability];
        is_silent |= !m->answered && is_asked_for(role, ability);
    }
    return is_silent ? DSDN_ABSENT : DSDN_UNCHECKED;
}

static enum dsdn_presence can(const void *v, const uint8_t key[32], enum dsdn_ability ability)
{
    return network_view_can(v, key, ability);
}

struct dsdn_observer network_view_observer(const struct network_view *v)
{
    return (struct dsdn_observer){can, v, v->is_devnet};
}

const struct network_member *network_view_host(const struct network_view *v, const uint8_t key[32])
{
    const struct network_member *first = NULL;
    for (enum member_role role = 0; role < MEMBER_NODE; role++) {
        const struct network_member *m = network_view_find(v, role, key);
        if (m && m->answered) return m;
        if (!first) first = m;
    }
    return first;
}

void network_host_total(const struct network_view *v, const struct dsdn_state *s, struct network_member *m)
{
    assert(m->role != MEMBER_NODE);
    for (enum dsdn_ability i = 0; i < DSDN_ABILITIES; i++) m->duties[i] = dsdn_host_has_duty(s, m->key, i);
    bool is_absent = network_view_can(v, m->key, DSDN_SIGNS_ROOTS) == DSDN_ABSENT;
    if (is_absent || dsdn_misses_reports(s, m->key)) m->jail_in_ms = dsdn_time_to_jail_ms(s, m->key);
    m->is_jailed = dsdn_validator_jailed(s, m->key);
    if (m->is_jailed) m->status = "jailed";
}

const char *network_host_lack(const struct network_member *m, enum dsdn_ability ability,
                              char out[NETWORK_LACK_LEN])
{
    const struct abilities *a = &m->able;
    if (!m->duties[ability] || a->can[ability] != DSDN_ABSENT) return NULL;
    if (ability == DSDN_SERVES_HISTORY && a->heights_held < a->heights)
        (void)snprintf(out, NETWORK_LACK_LEN, "has only %" PRIu64 " of the history's %" PRIu64 " heights",
                       a->heights_held, a->heights);
    else
        (void)snprintf(out, NETWORK_LACK_LEN, "cannot %s", ability_words[ability]);
    return out;
}

static int check_host(const struct network_member *m, struct dsdn_error *error)
{
    char name[NETWORK_NAME_LEN], text[NETWORK_LACK_LEN];
    const char *lack = !m->answered ? "does not answer" : m->is_jailed ? "is in jail" : NULL;
    for (enum dsdn_ability i = 0; !lack && i < DSDN_ABILITIES; i++) lack = network_host_lack(m, i, text);
    if (!lack && m->role == MEMBER_SPARE && m->health != HEALTH_READY) lack = "is not ready";
    if (!lack) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "host %.8s %s%s%s", network_name(m->key, name), lack,
                     *m->code ? ": " : "", m->code);
}

int network_view_protected(const struct network_view *v, const uint8_t *key, struct dsdn_error *error)
{
    char name[NETWORK_NAME_LEN];
    int rc = DSDN_OK;
    assert(v->is_whole);
    if (key && !network_view_host(v, key))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "host %.8s is neither a member nor a spare",
                         network_name(key, name));
    for (const struct network_member *m = v->members;
         !rc && m < v->members + v->cnt && m->role != MEMBER_NODE; m++)
        if (key ? dsdn_equal32(key, m->key) : m->role != MEMBER_SPARE) rc = check_host(m, error);
    for (enum dsdn_function f = 0; !rc && !key && f < DSDN_FUNCTIONS; f++)
        if (f != DSDN_GOVERNANCE && dsdn_margin_lacks(&v->margins, f))
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "there is no margin for %s", margin_names[f]);
    return rc;
}
