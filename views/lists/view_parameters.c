/* view_parameters.c: the values in force, including the defaults that the table `parameter` has no row for. */
#include "views/lists/view.h"

#include "log/genesis.h"
#include "statemachine/catalogue.h"
#include "statemachine/system.h"

int view_parameters(struct view_list *v, const char *key, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    (void)key;
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT && !rc; i++) {
        if (dsdn_parameters[i].since > dsdn_head(v->s)->version) continue;
        view_text(v, dsdn_parameters[i].name);
        view_number(v, (uint64_t)dsdn_parameter(v->s, i));
        view_text(v, dsdn_parameters[i].unit);
        rc = view_row(v, error);
    }
    return rc;
}
