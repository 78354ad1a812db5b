/* roles.h: which users of an OpenID Connect issuer get which scope (docs/reference/s3-gateway.md).  A token that no role
 * matches gets nothing. */
#ifndef DSDN_STORAGE_FORMATS_S3_ROLES_H
#define DSDN_STORAGE_FORMATS_S3_ROLES_H

#include "log/json_value.h"
#include "products/storage/formats/s3/access.h"

enum { S3_ROLES_MAX = 1 << 20 /* bytes */, S3_ROLE_SECONDS = 3600, S3_ROLE_SECONDS_MIN = 900, S3_ROLE_SECONDS_MAX = 43200 };

/* All zero: there is none. */
struct s3_roles {
    struct dsdn_json_document document;
};

/* MALFORMED, with the role and what is wrong. */
int s3_roles_parse(struct dsdn_view text, struct s3_roles *roles, struct dsdn_error *error);
void s3_roles_free(struct s3_roles *roles);

struct s3_grant {
    const char *role, *audience; /* they live as long as the roles */
    struct s3_scope scope;
    uint32_t seconds; /* the longest life of credentials */
};

/* s3_roles_match takes the first role that the claims of a verified token match, among those of this name unless it is NULL. */
bool s3_roles_match(const struct s3_roles *roles, const char *name, const json_t *claims, struct s3_grant *grant);

#endif
