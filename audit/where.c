#include "audit/where.h"

#include "log/codec/filter_program.h"

int where_open(struct event_filter *f, const struct dsdn_catalogue *catalogue, const char *text, FILE *err,
               struct dsdn_error *error)
{
    int rc = event_filter_open(f, catalogue, text, error);
    if (!rc && f->filter->warning[0])
        (void)fprintf(err, "dsdn-replay: warning: in --where, %s\n", f->filter->warning);
    return rc;
}
