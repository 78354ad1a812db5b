#include "products/compute/audit/compute.h"

#include "products/compute/audit/reexecute.h"

const struct audit_optional audit_of_compute = {
    .exec = audit_exec,
    .results_new = reexecution_new,
    .results_free = reexecution_free,
    .results_note = reexecution_batch,
    .results_run = reexecution_run,
    .results_good = reexecution_good,
    .results_json = reexecution_json,
    .results_lines = reexecution_lines,
};
