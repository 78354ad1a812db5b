/* listed_util.h: changes the list of operators between two batches. */
#ifndef DSDN_TESTS_SUPPORT_LISTED_UTIL_H
#define DSDN_TESTS_SUPPORT_LISTED_UTIL_H

#include "tests/support/chain_util.h"

static inline void chain_list_operator(struct chain *c, const uint8_t operator[32], bool listed)
{
    struct dsdn_state *s = chain_state(c);
    uint8_t name[48] = {0};
    dsdn_operator_parameter(operator,(char *) name);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_parameter], 1, NULL), 0);
    uint32_t row = dsdn_sys_parameter_find(s, name);
    if (row == DSDN_NO_ROW) row = dsdn_sys_parameter_insert(s, name);
    dsdn_sys_parameter_edit(s, row)->value = listed;
}

#endif
