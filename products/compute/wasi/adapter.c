#include "products/compute/wasi/adapter.h"

extern const char dsdn_wasi_adapter_module[];
extern const unsigned long dsdn_wasi_adapter_module_len;

struct dsdn_view dsdn_wasi_adapter(void)
{
    return (struct dsdn_view){(const uint8_t *)dsdn_wasi_adapter_module, dsdn_wasi_adapter_module_len};
}
