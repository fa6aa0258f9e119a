# Debian's ruby-redis over TLS: ruby tls_ruby_redis.rb PORT FOLDER_OF_CERTIFICATES
require 'openssl'
require 'redis'

PORT, FOLDER = ARGV
TRUST = { ca_file: "#{FOLDER}/ca.crt" }.freeze
IDENTITY = { cert: OpenSSL::X509::Certificate.new(File.read("#{FOLDER}/client.crt")),
             key: OpenSSL::PKey.read(File.read("#{FOLDER}/client.key")) }.freeze

def connect(tls)
  Redis.new(host: '127.0.0.1', port: PORT.to_i, timeout: 60, ssl: true, ssl_params: tls)
end

def check(name)
  puts yield(connect(TRUST.merge(IDENTITY))) ? "ok #{name}" : "not ok #{name}: a wrong reply"
rescue StandardError => e
  puts "not ok #{name}: #{e.message}"
end

check 'large_value' do |client|
  value = '0123456789' * 100_000
  client.set('large', value)
  client.get('large') == value
end

check 'pipeline' do |client|
  client.pipelined { |requests| 1000.times { requests.incr('n') } } == (1..1000).to_a
end

check 'refused_without_certificate' do
  !connect(TRUST).ping
rescue OpenSSL::SSL::SSLError, Redis::BaseConnectionError
  true
end
