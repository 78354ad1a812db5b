/* policy_private.h: between the statements of a policy (policy.c) and their conditions (policy_condition.c).
 */
#ifndef DSDN_STORAGE_FORMATS_S3_POLICY_PRIVATE_H
#define DSDN_STORAGE_FORMATS_S3_POLICY_PRIVATE_H

#include "log/json_value.h"
#include "products/storage/formats/s3/policy.h"

#define POLICY_REFUSE(failure, ...) s3_fail_with(failure, S3_MALFORMED_POLICY, __VA_ARGS__)

/* A single value counts as a list of one. */
static inline size_t policy_item_cnt(const json_t *list)
{
    return json_is_array(list) ? json_array_size(list) : list != NULL;
}

static inline json_t *policy_item(json_t *list, size_t i)
{
    return json_is_array(list) ? json_array_get(list, i) : list;
}

/* In a pattern, * stands for any characters and ? for one. */
bool policy_matches(const char *pattern, const char *text, bool any_case);

struct condition_traits {
    bool restricts; /* only fixed addresses or users meet them */
    bool reads_tags;
};
/* `conditions` may be NULL in both. */
int policy_conditions_check(json_t *conditions, struct condition_traits *traits, struct s3_failure *failure);
/* `allows` is the statement's effect. */
bool policy_conditions_hold(json_t *conditions, const struct s3_policy_request *request, bool allows);

#endif
