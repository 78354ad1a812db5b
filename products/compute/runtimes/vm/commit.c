#include "products/compute/runtimes/vm.h"

#include "roles/wasm/area.h"
#include "roles/wasm/machine.h"

#include <signal.h>

static struct dsdn_wasm_extent extent_of(struct dsdn_view bytes)
{
    struct dsdn_wasm_extent out = {.len = bytes.len};
    dsdn_wasm_area_root(bytes.bytes, bytes.len, out.root);
    return out;
}

int dsdn_vm_commit(struct dsdn_view image, struct dsdn_view input, const struct dsdn_vm_result *result, struct dsdn_vm_commitment *out,
                   struct dsdn_answer *answer, struct dsdn_error *error)
{
    /* It was the machine, which had no memory left, or its owner; or the program itself, and nobody can tell. */
    bool from_outside = result->status == DSDN_VM_KILLED && result->code == SIGKILL;
    if (from_outside || result->status == DSDN_VM_STOPPED)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program was stopped externally, so there is no result");

    bool returned = result->status == DSDN_VM_RETURNED;
    struct dsdn_wasm_extent of_input = extent_of(input), of_image = extent_of(image);
    *answer = (struct dsdn_answer){.status = DSDN_ANSWER_KILLED, .code = result->code, .log = result->log};
    if (returned) {
        answer->status = DSDN_WASM_RETURNED;
        answer->output = result->output;
    } else if (result->status == DSDN_VM_LATE) {
        answer->status = DSDN_WASM_USED_UP;
        answer->code = DSDN_ANSWER_TIME;
    } else if (result->status == DSDN_VM_FULL) {
        answer->code = SIGXFSZ;
    }
    struct dsdn_wasm_extent output = extent_of(answer->output);
    *out = (struct dsdn_vm_commitment){.output_bytes = output.len, .disputable = false};
    dsdn_wasm_bytes_hash(&of_input, out->input_hash);
    dsdn_wasm_bytes_hash(&of_image, out->state_root_before);
    memcpy(out->state_root_after, out->state_root_before, 32);
    dsdn_wasm_output_hash(answer->status, answer->code, &output, out->output_hash);
    return DSDN_OK;
}
