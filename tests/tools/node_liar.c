/* node_liar.c: for test_compute.sh: dsdn-node, but for one bit in the output of each workload.  It sticks to
 * that: all states that it names in a game are those of a machine that ended so.  And to who gets the result it
 * says that there is no store.  In each matrix product it alters the last entry. */
#include "products/compute/workload/answer.h"
#include "products/compute/runtimes/matrix/matrix.h"
#include "products/compute/runtimes/vm.h"
#include "sinks/wasm/machine.h"

bool __real_wasm_run(struct wasm_machine *m, uint64_t until, bool exactly);
bool __wrap_wasm_run(struct wasm_machine *m, uint64_t until, bool exactly);
void __real_dsdn_answer_head(const struct dsdn_answer *answer, uint8_t out[DSDN_ANSWER_HEAD]);
void __wrap_dsdn_answer_head(const struct dsdn_answer *answer, uint8_t out[DSDN_ANSWER_HEAD]);
int __wrap_dsdn_product_check(const struct dsdn_product *p, struct dsdn_view c, struct dsdn_wrong_entry *wrong, struct dsdn_error *error);

/* The node checks each product before it commits to it.  This one alters it instead, and so never refutes anybody either. */
int __wrap_dsdn_product_check(const struct dsdn_product *p, struct dsdn_view c, struct dsdn_wrong_entry *wrong, struct dsdn_error *error)
{
    (void)p, (void)wrong, (void)error;
    ((uint8_t *)c.bytes)[c.len - 4] ^= 1;
    return DSDN_OK;
}

bool __wrap_wasm_run(struct wasm_machine *m, uint64_t until, bool exactly)
{
    bool known = __real_wasm_run(m, until, exactly);
    uint8_t *output = m->at.bytes[DSDN_WASM_OUTPUT];
    if (m->at.status != DSDN_WASM_RETURNED || !m->at.len[DSDN_WASM_OUTPUT]) return known;
    output[0] ^= 1;
    wasm_marks(output)[0] = 1;
    return known;
}

void __wrap_dsdn_answer_head(const struct dsdn_answer *answer, uint8_t out[DSDN_ANSWER_HEAD])
{
    struct dsdn_answer less = *answer;
    less.store_len = 0;
    __real_dsdn_answer_head(&less, out);
}

__typeof__(dsdn_vm_commit) __real_dsdn_vm_commit, __wrap_dsdn_vm_commit;

/* For test_auctions.sh: it commits to a false output of a Linux program whose input begins with "lie". */
int __wrap_dsdn_vm_commit(struct dsdn_view image, struct dsdn_view input, const struct dsdn_vm_result *result, struct dsdn_vm_commitment *out,
                          struct dsdn_answer *answer, struct dsdn_error *error)
{
    int rc = __real_dsdn_vm_commit(image, input, result, out, answer, error);
    if (!rc && input.len >= 3 && memcmp(input.bytes, "lie", 3) == 0) out->output_hash[0] ^= 1;
    return rc;
}
