# Copy this to .github/workflows/dsdn.yml in a project that `dsdn deploy .` can deploy.
# Set the repository variable DSDN_GIT_URL to where you get DSDN's source.
name: Deploy to a development network
on: [push, pull_request]
permissions:
  contents: read
jobs:
  deploy:
    runs-on: ubuntu-latest
    container: gcc:16
    env:
      DSDN_GIT_URL: ${{ vars.DSDN_GIT_URL }}
    steps:
      - name: Install DSDN
        run: |
          apt-get update && apt-get install -y git ca-certificates jq clang lld wasi-libc libclang-rt-dev-wasm32 pipx
          PIPX_BIN_DIR=/usr/local/bin pipx install 'cmake>=4.4'
          git clone --depth 1 "$DSDN_GIT_URL" /tmp/dsdn
          cd /tmp/dsdn
          scripts/packages build
          cmake --preset release -DDSDN_TESTS=OFF && cmake --build --preset release && cmake --install build/release
      - uses: actions/checkout@v4
      - name: Deploy
        run: |
          dsdn dev start
          dsdn dev deploy . --name project --public
          dsdn dev shell -- dsdn status project
      - name: Stop
        if: always()
        run: dsdn dev stop
