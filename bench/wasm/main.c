/* Makes a WASI program of a kernel, for bench/wasi. */
#include <stdint.h>
#include <stdio.h>

int32_t dsdn_run(void);

int main(void)
{
    return printf("%d\n", (int)dsdn_run()) < 0;
}
