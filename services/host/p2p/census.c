#include "services/host/p2p/census.h"

static void count(struct peer_census *c, unsigned role, unsigned class_)
{
    c->total++;
    c->roles[role < ROLE_CNT ? role : ROLE_NONE]++;
    c->classes[class_ < CENSUS_CLASSES ? class_ : CENSUS_CLASSES - 1]++;
}

struct peer_census census_of_book(const struct book *b)
{
    struct peer_census c = {.total = 0};
    for (uint32_t i = 0; i < b->cnt; i++) count(&c, b->entries[i]->role, b->entries[i]->class_);
    return c;
}

struct peer_census census_of_links(const struct swarm *s)
{
    struct peer_census c = {.total = 0};
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(s, peer));) count(&c, peer->role, peer->class_);
    return c;
}

const char *census_class_name(unsigned index)
{
    return peer_class_name(index == CENSUS_CLASSES - 1 ? CLASS_NONE : (enum peer_class)index);
}

void census_write(const char *key, const struct peer_census *c, struct dsdn_text *t)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "total", c->total);
    dsdn_text_key(t, "by_role");
    dsdn_text_open(t, '{');
    for (unsigned role = 0; role < ROLE_CNT; role++) dsdn_text_member_u64(t, peer_role_name((enum peer_role)role), c->roles[role]);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "by_class");
    dsdn_text_open(t, '{');
    for (unsigned i = 0; i < CENSUS_CLASSES; i++) dsdn_text_member_u64(t, census_class_name(i), c->classes[i]);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

void census_write_roles(const char *key, uint32_t roles, struct dsdn_text *t)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
    for (unsigned role = 0; role < ROLE_CNT; role++)
        if (roles >> role & 1) dsdn_text_string(t, peer_role_name((enum peer_role)role));
    dsdn_text_close(t, ']');
}
