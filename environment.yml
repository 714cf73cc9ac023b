# Everything that Decree needs to build, on any Linux and without root (docs/installation.md).
name: decree
channels:
  - conda-forge
  - nodefaults
dependencies:
  - gxx_linux-64=16
  - sysroot_linux-64=2.28  # the oldest glibc that the programs run on
  - cmake>=4.4
  - ninja
  - pkg-config
  - patchelf
  - python>=3.10
  - pyyaml
  - pip
  - setuptools>=70.1
  - libboost-devel=1.91
  - rocksdb=11
  - openssl
  - xxhash
  - zlib
  - mimalloc
  - spdlog
  - cli11
  - tomlplusplus
