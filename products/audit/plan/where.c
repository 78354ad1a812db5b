#include "products/audit/plan/where.h"

#include "log/codec/filter_warning.h"

int where_open(struct event_filter *f, const struct dsdn_catalogue *catalogue, const char *text, FILE *err,
               struct dsdn_error *error)
{
    int rc = event_filter_open(f, catalogue, text, error);
    const char *warning = rc ? NULL : dsdn_filter_warning(f->filter);
    if (warning) (void)fprintf(err, "dsdn-replay: warning: in --where, %s\n", warning);
    return rc;
}
