/* census.h: peers counted by role and class. */
#ifndef DSDN_SERVICES_HOST_P2P_CENSUS_H
#define DSDN_SERVICES_HOST_P2P_CENSUS_H

#include "adapters/p2p/book.h"
#include "adapters/p2p/swarm.h"
#include "log/json.h"

enum { CENSUS_CLASSES = 3 };

struct peer_census {
    uint32_t total, roles[ROLE_CNT];
    uint32_t classes[CENSUS_CLASSES]; /* regular, data center, none */
};

struct peer_census census_of_book(const struct book *b);
struct peer_census census_of_links(const struct swarm *s);
const char *census_class_name(unsigned index);

/* These write one member: an object with total, by_role and by_class; the names of the roles whose bits are set. */
void census_write(const char *key, const struct peer_census *c, struct dsdn_text *t);
void census_write_roles(const char *key, uint32_t roles, struct dsdn_text *t);

#endif
